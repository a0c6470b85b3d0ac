/** Goods are reserved while their order is undecided. */
import { Column, Entity, PrimaryColumn } from 'typeorm';

@Entity()
export class Stock {
  @PrimaryColumn('varchar') sku!: string;
  @Column('int') available!: number;
  @Column('int') reserved!: number;
}
