import Foundation

/// What the leader gives a node that joins: its configuration, and the shared files and variables that this names.
package struct JoinBundle: Codable, Equatable, Sendable {
    var configuration: String
    /// The folder of the leader's configuration file.
    var folder: String
    /// The leader's data directory.
    var data: String
    var paths: [NamedPath]
    /// The contents of the shared files, by absolute path.
    var files: [String: Data] = [:]
    var variables: [String: String] = [:]
    package var leader: String
    /// The peer address of each member by name, including the new one.
    package var members: [String: String] = [:]
    /// The IP address from which the new node has called.
    package var callerHost: String = ""

    /// The limit for the configuration and its files together.
    package static let maximumBytes: Int = 16 << 20

    /// Reads a configuration file and what it names.
    package init(file: String, environment: [String: String]) throws(JoinFailure) {
        let reading: ConfigurationFile.Reading
        do {
            configuration = try ConfigurationFile.text(file)
            reading = try ConfigurationFile.read(configuration, file: file, environment: environment)
            guard reading.problems.isEmpty else {
                throw ConfigurationFile.Invalid(file: file, problems: reading.problems.map(\.description))
            }
        } catch {
            let reason = (error as? ConfigurationFile.Invalid)?.problems.joined(separator: "; ") ?? "\(error)"
            throw JoinFailure("correct \(file) on the leader first: \(reason)")
        }
        folder = URL(fileURLWithPath: file).deletingLastPathComponent().path
        (data, leader, paths) = (reading.configuration.dataDirectory, reading.configuration.node, reading.paths)
        if let log = reading.configuration.audit.file {
            paths.append(NamedPath(key: "audit.file", text: log, path: log))
        }
        var bytes = configuration.utf8.count
        for named in paths where !named.isMachineSpecific && !named.isOutput && files[named.path] == nil {
            let content: Data
            do { content = Data(try InputFile.bytes(at: named.path, limit: .data)) } catch {
                throw JoinFailure("the leader cannot read \(named.path), which \(named.key) names: \(error)")
            }
            files[named.path] = content
            bytes += content.count
        }
        do { files.merge(try reading.configuration.secrets.files(of: paths)) { $1 } } catch {
            throw JoinFailure("the leader cannot read its rotated secrets: \(error)")
        }
        guard bytes <= Self.maximumBytes else {
            throw JoinFailure(
                "the leader's files exceed \(Self.maximumBytes >> 20) MB; copy them, and use `busbar cell add`"
            )
        }
        for name in Self.variables(in: reading.tree) { variables[name] = environment[name] }
    }

    /// The values of keys such as `secretEnvironment`. The names of tags are free, and mean nothing.
    static func variables(in node: FileNode) -> [String] {
        guard case .mapping(let members) = node.content else { return (node.list ?? []).flatMap(variables) }
        return members.filter { $0.key != "tags" }.flatMap { key, value -> [String] in
            guard key.hasSuffix("Environment"), let name = value.text else { return variables(in: value) }
            return [name]
        }
    }
}
