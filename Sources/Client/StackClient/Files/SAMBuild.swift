import Foundation
import Glibc
import SansIO
import TemplateTree

/// What `sam build` has made of a project's folder, and what the SAM CLI keeps beside it.
struct SAMBuild {
    private static let templatePath: String = ".aws-sam/build/template.yaml"
    private static let configurations: [String] = ["samconfig.toml", "samconfig.yaml", "samconfig.yml"]
    /// They change without a change of the sources. So do the names that begin with a dot.
    private static let generated: [String] = ["node_modules", "__pycache__"] + configurations

    private let folder: String
    let template: String

    /// Nil if the project has no build.
    init?(in folder: String) {
        self.folder = folder
        template = "\(folder)/\(Self.templatePath)"
        guard FileManager.default.fileExists(atPath: template) else { return nil }
    }

    /// The SAM CLI's configuration for a template, which may be a built one.
    static func configuration(inOrAbove folder: String) -> String? {
        let build: String = ".aws-sam/build"
        let project: String = folder.hasSuffix(build) ? String(folder.dropLast(build.count)) : "\(folder)/"
        return configurations.map { project + $0 }.first { FileManager.default.fileExists(atPath: $0) }
    }

    /// The built template, unless it is that of other sources.
    func root(madeFrom source: TemplateNode, at path: String) throws(StackFailure) -> TemplateNode {
        let built: TemplateNode
        do { built = try TemplateDocument.read(template) } catch { throw StackFailure([error], in: template) }
        let advice: String = "Run sam build again, or name \(template) to deploy the build as it is."
        let time: Duration = Self.status(of: template).map(Self.modificationTime) ?? .zero
        let code: [String] = FunctionSource.all(in: source, folder: folder).map(\.location)
        var visited: Set<[UInt64]> = []
        for place in [path] + code {
            guard let file = try Self.file(in: place, newerThan: time, visited: &visited) else { continue }
            throw StackFailure("\(file) has changed since the last sam build. \(advice)")
        }
        guard Self.logicalIDs(in: built) == Self.logicalIDs(in: source) else {
            throw StackFailure("The last sam build has other resources than \(path). \(advice)")
        }
        return built
    }

    private static func logicalIDs(in root: TemplateNode) -> Set<TextKey> {
        Set((root["Resources"]?.members ?? []).map { TextKey($0.key) })
    }

    /// The times of folders do not count, because editors and tests leave temporary files in them.
    private static func file(in path: String, newerThan time: Duration, visited: inout Set<[UInt64]>)
        throws(StackFailure) -> String?
    {
        guard let found = status(of: path), visited.insert([UInt64(found.st_dev), UInt64(found.st_ino)]).inserted
        else { return nil }
        guard found.st_mode & S_IFMT == S_IFDIR else { return modificationTime(found) > time ? path : nil }
        let names: [String]
        do { names = try FileManager.default.contentsOfDirectory(atPath: path) } catch {
            throw StackFailure("\(path) cannot be compared with the last sam build: \(error.localizedDescription)")
        }
        let prefix: String = path.hasSuffix("/") ? path : "\(path)/"
        for name in names.sorted() where !name.hasBytePrefix(".") && !generated.contains(name) {
            if let newer = try file(in: prefix + name, newerThan: time, visited: &visited) { return newer }
        }
        return nil
    }

    private static func status(of path: String) -> stat? {
        var found: stat = stat()
        return stat(path, &found) == 0 ? found : nil
    }

    private static func modificationTime(_ status: stat) -> Duration {
        .seconds(status.st_mtim.tv_sec) + .nanoseconds(status.st_mtim.tv_nsec)
    }
}
