import Foundation
import TLS

/// A valid configuration file without its identity file, and the contents of the files that it needs.
package struct LoadedConfiguration: Sendable {
    package let file: String
    package var configuration: NodeConfiguration
    package let snapshot: FileSnapshot
    let tree: FileNode
    let environment: [String: String]

    /// Loads a file. Files among `contents` are not read from the disk.
    ///
    /// - Throws: ``ConfigurationFile/Invalid``.
    package init(
        _ file: String,
        contents: [String: [UInt8]] = [:],
        environment own: [String: String] = ProcessInfo.processInfo.environment
    ) throws {
        let environment: [String: String] = EnvironmentFile(beside: file).merged(with: own)
        (self.file, self.environment) = (file, environment)
        snapshot = FileSnapshot(contents)
        (configuration, tree) = try FileSnapshot.$current.withValue(snapshot) {
            let reading = try ConfigurationFile.sound(
                ConfigurationFile.text(file),
                file: file,
                environment: environment
            )
            return (reading.configuration, reading.tree)
        }
    }

    /// Loads the configuration file of a snapshot: with the present versions of the files that it names if they are usable, since
    /// certificates may have been renewed, and else with those of the snapshot. Nil if neither works.
    package static func restore(_ file: String, from contents: [String: [UInt8]]) -> LoadedConfiguration? {
        (try? Self(file, contents: contents.filter { $0.key == file })) ?? (try? Self(file, contents: contents))
    }
}
