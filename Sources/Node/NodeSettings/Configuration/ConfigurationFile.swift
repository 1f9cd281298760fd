import EmbeddedStore
import EventModel
import Foundation
import SansIO
import Transport
import Yams

package enum ConfigurationFile {
    /// Every problem of a file.
    package struct Invalid: Error, CustomStringConvertible {
        package let file: String
        package let problems: [String]

        package init(file: String, problems: [String]) {
            self.file = file
            self.problems = problems
        }

        /// One line, because other messages quote it.
        package var description: String {
            "\(file) cannot be used: " + problems.map(TerminalText.escaped).joined(separator: "; ")
        }

        package var lines: [String] { ["\(file) cannot be used:"] + problems.map { "  - \($0)" } }
    }

    package static func text(_ file: String) throws -> String {
        do {
            return try TextFile.read(file, limit: .configuration)
        } catch {
            throw Invalid(file: file, problems: ["it cannot be read: \(error)"])
        }
    }

    /// The YAML of a file, for a reader of all or some of its sections.
    package static func root(of text: String, file: String) throws(Invalid) -> Node {
        let node: Node?
        do { node = try YAMLText.compose(text) } catch { throw Invalid(file: file, problems: error.problems) }
        guard let node else { throw Invalid(file: file, problems: ["it is empty"]) }
        let tags: [String] = YAMLText.tagProblems(in: node)
        guard tags.isEmpty else { throw Invalid(file: file, problems: tags) }
        return node
    }

    static func parse(_ text: String, file: String, environment: [String: String]) throws -> NodeConfiguration {
        try sound(text, file: file, environment: environment).configuration
    }

    static func sound(_ text: String, file: String, environment: [String: String]) throws -> Reading {
        let reading = try read(text, file: file, environment: environment)
        guard reading.problems.isEmpty else {
            let causes: [String] = YAMLText.warnings(about: reading.root)
            throw Invalid(file: file, problems: causes + reading.problems.map(\.description))
        }
        return reading
    }

    /// What a file says, with its mistakes. Settings with a mistake have their defaults in the configuration.
    package struct Reading {
        package var configuration: NodeConfiguration
        package var problems: [FileRemark]
        var root: Node
        package var tree: FileNode
        /// Where the relative paths of the file start.
        var folder: FileFolder
        var paths: [NamedPath]
    }

    /// Reads a file even if it has mistakes.
    ///
    /// - Throws: ``Invalid`` when it is empty, is not YAML, or has a tag or a key twice.
    package static func read(_ text: String, file: String, environment: [String: String]) throws -> Reading {
        let written: Node = try root(of: text, file: file)
        let completed: (root: Node, warning: String)? = KnownGroup.completing(written, of: file)
        var reading: Reading = read(completed?.root ?? written, file: file, environment: environment)
        if let completed { reading.configuration.warnings.append(completed.warning) }
        return reading
    }

    static func read(_ node: Node, file: String, environment: [String: String]) -> Reading {
        let problems = ConfigurationReader.Problems(folder: FileFolder(of: file))
        let reader = ConfigurationReader(node, path: "", problems: problems)
        var configuration = NodeConfiguration()
        let source = SettingSource(root: reader, environment: environment)
        for declaration in SettingDeclaration.all { declaration.read?(source, &configuration) }
        KeptLetterReader.check(reader, configuration)
        GatewayReader.check(reader, configuration)
        ListenerCheck.run(configuration, reader)
        for problem in configuration.http.validate() {
            reader.note(problem, at: reader.value("limits"), key: "limits")
        }
        reader.finish()
        configuration.store.directory = configuration.dataDirectory
        configuration.fileAccounts = configuration.accounts
        configuration.warnings = YAMLText.warnings(about: node) + problems.warnings
        configuration.declaredPolicies = problems.policies
        configuration.obstacles = problems.obstacles
        let tree = FileNode(node)
        configuration.settings = FileSettings(tree)
        configuration.fitIntoMemory()
        return Reading(
            configuration: configuration,
            problems: problems.remarks,
            root: node,
            tree: tree,
            folder: problems.folder,
            paths: problems.paths
        )
    }
}
