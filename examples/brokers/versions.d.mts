/** The types of `versions.mjs`, for the recipes in TypeScript. */
export function requireVersionOf(name: 'amqplib' | 'kafkajs' | '@nestjs/microservices'): void;
