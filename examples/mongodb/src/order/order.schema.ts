/** An order exists only once its goods are reserved. */
import { Prop, Schema, SchemaFactory } from '@nestjs/mongoose';

@Schema({ collection: 'orders' })
export class Order {
  @Prop() _id!: string;
  @Prop() sku!: string;
  @Prop() quantity!: number;
}

export const orderModel = { name: Order.name, schema: SchemaFactory.createForClass(Order) };
