/** Returns the text of a form field, or an empty string if the form has no such field. */
export function fieldText(values: FormData, name: string): string {
  const value = values.get(name);
  return typeof value === 'string' ? value : '';
}

/** The values of all fields with this name. A text field can hold several, separated by commas. */
export function fieldList(values: FormData, name: string): readonly string[] {
  const items = values.getAll(name).flatMap((value) => (typeof value === 'string' ? value.split(',') : []));
  return items.map((item) => item.trim()).filter((item) => item !== '');
}
