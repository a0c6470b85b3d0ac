/** Downloads Java libraries with Maven, which follows the user's mirror settings. Its local repository is a temporary one. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from './debian.mjs';

const COPY = 'org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies';

/** A function that puts these artifacts (`group:artifact:version`) and their dependencies into `jars` in a folder. */
export function mavenArtifacts(artifacts) {
  const fieldsOf = (artifact) =>
    artifact.replace(/(.*):(.*):(.*)/, '<groupId>$1</groupId><artifactId>$2</artifactId><version>$3</version>');
  const dependencies = artifacts.map((artifact) => `<dependency>${fieldsOf(artifact)}</dependency>`).join('');
  const pom = `<project><modelVersion>4.0.0</modelVersion>${fieldsOf('assent:download:1')}<dependencies>${dependencies}</dependencies></project>`;
  return (root) => {
    const repository = join(root, 'repository');
    writeFileSync(join(root, 'pom.xml'), pom);
    run('mvn', ['--batch-mode', '--quiet', '--strict-checksums', `-Dmaven.repo.local=${repository}`, '-DoutputDirectory=jars', COPY], root);
    rmSync(repository, { recursive: true });
  };
}
