/** Goods are reserved while their order is undecided. */
import { Prop, Schema, SchemaFactory } from '@nestjs/mongoose';

@Schema({ collection: 'stock' })
export class Stock {
  @Prop({ unique: true }) sku!: string;
  @Prop() available!: number;
  @Prop() reserved!: number;
}

export const stockModel = { name: Stock.name, schema: SchemaFactory.createForClass(Stock) };
