import { decodeText } from './index.js';

it.each<[string, Buffer, string | undefined, string]>([
  ['the euro sign and the quotes of Windows-1252', Buffer.from('93803594', 'hex'), 'windows-1252', '“€5”'],
  ['GBK', Buffer.from('b2e8', 'hex'), 'gbk', '茶'],
  ['by the byte order mark instead of the charset', Buffer.from('\ufeffé', 'utf16le'), 'iso-8859-1', 'é'],
  ['a replacement character that the text contains', Buffer.from('Ren\ufffd'), undefined, 'Ren\ufffd'],
])('decodes %s', (_what, bytes, charset, text) => {
  expect(decodeText(bytes, charset)).toBe(text);
});

it.each<[string, Buffer, string | undefined]>([
  ['Windows-1252 without its charset', Buffer.from('René', 'latin1'), undefined],
  ['invalid bytes beside a replacement character', Buffer.from('efbfbde9', 'hex'), undefined],
  ['UTF-16 that ends within a character', Buffer.from('fffe610062', 'hex'), undefined],
  ['an unknown charset', Buffer.from('ok'), 'klingon'],
  ['a charset that has no decoder', Buffer.from('ok'), 'iso-2022-kr'],
])('refuses %s', (_what, bytes, charset) => {
  expect(decodeText(bytes, charset)).toBeUndefined();
});
