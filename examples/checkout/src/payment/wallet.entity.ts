/** A customer's money in cents. It is frozen while its order is undecided. */
import { Column, Entity, PrimaryColumn } from 'typeorm';

@Entity()
export class Wallet {
  @PrimaryColumn('varchar') account!: string;
  @Column('int') balance!: number;
  @Column('int') frozen!: number;
}
