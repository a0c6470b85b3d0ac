/** Runs the code blocks of the manual as they are printed. test/tooling/code-blocks.system.spec.ts checks their types. */
import { readFileSync } from 'node:fs';
import { compileFunction } from 'node:vm';
import { ConflictException, Inject, Injectable, type Type } from '@nestjs/common';
import { EventPattern, MessagePattern } from '@nestjs/microservices';
import { InjectRepository } from '@nestjs/typeorm';
import { transformSync } from '@swc/core';
import * as client from 'assent/client';
import * as participant from 'assent/participant';
import { lastValueFrom } from 'rxjs';

const NEST = { ConflictException, EventPattern, Inject, Injectable, InjectRepository, MessagePattern };
const IMPORTS = { ...client, ...participant, ...NEST, lastValueFrom };

/** Returns the only block of the page that contains `text`. */
export function sample(page: string, text: string): string {
  const blocks = [...readFileSync(page, 'utf8').matchAll(/^```ts\n(.*?)^```/gms)].map(([, code = '']) => code);
  const [block, ...others] = blocks.filter((code) => code.includes(text));
  if (block === undefined || others.length > 0) throw new Error(`${page} must have exactly one block with "${text}"`);
  return block;
}

/** Runs statements, and returns the value of the expression `result`. `names` replace their imports, and add what they assume. */
export function evaluate<Result>(statements: string, result: string, names: object = {}): Result {
  const { code } = transformSync(statements.replace(/^(?:export |import [^;]*;)/gm, ''), {
    swcrc: false,
    jsc: {
      parser: { syntax: 'typescript', decorators: true },
      transform: { legacyDecorator: true, decoratorMetadata: true, useDefineForClassFields: false },
      target: 'es2022',
    },
  });
  // The function is compiled outside Jest's context, whose `Reflect` holds the metadata.
  const scope = { ...IMPORTS, Reflect, Object, ...names };
  return compileFunction(`${code}\nreturn ${result};`, Object.keys(scope))(...Object.values(scope)) as Result;
}

/** Returns a provider with these members. It inherits the injected properties that they use from `Base`. */
export function classWith<Members>(members: string, Base: Type, names: object = {}): Type<Members> {
  return evaluate(`@Injectable() class Sample extends Base { ${members} }`, 'Sample', { Base, ...names });
}
