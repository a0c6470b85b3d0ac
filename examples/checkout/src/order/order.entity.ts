/** An order is pending between its try and its confirm. */
import { Column, Entity, PrimaryColumn } from 'typeorm';

@Entity('orders')
export class OrderRow {
  @PrimaryColumn('varchar') id!: string;
  @Column('varchar') account!: string;
  @Column('varchar') sku!: string;
  @Column('int') quantity!: number;
  @Column('int') cents!: number;
  @Column('varchar') status!: 'pending' | 'placed';
}
