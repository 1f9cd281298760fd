import Foundation
import InputFiles
import SansIO
import TemplateTree

/// The local code of a function, as a template spells it. It tells source code that cannot run without a build.
struct FunctionSource {
    /// A family of runtimes that runs only compiled code.
    private struct Toolchain {
        let runtimes: [String]
        /// The endings of the names of its project files, and of what its build leaves in the folder.
        let projects: [String]
        let results: [String]
    }

    private static let toolchains: [Toolchain] = [
        Toolchain(runtimes: ["java"], projects: ["pom.xml", "build.gradle", "build.gradle.kts"], results: ["lib"]),
        Toolchain(runtimes: ["dotnet"], projects: [".csproj", ".fsproj"], results: [".dll", "bootstrap"]),
        Toolchain(
            runtimes: ["go", "provided"],
            projects: ["go.mod", "Cargo.toml", "Package.swift", ".csproj"],
            results: ["bootstrap"]
        ),
    ]
    /// As a `BuildMethod`, these only add libraries.
    private static let interpreters: [String] = ["nodejs", "python", "ruby"]

    /// As the template has it.
    let path: String
    /// From the working directory.
    let location: String
    private let runtime: String
    private let handler: String
    private let metadata: TemplateNode?

    /// `folder` is where the template's paths begin.
    static func all(in root: TemplateNode, folder: String) -> [FunctionSource] {
        (root["Resources"]?.children ?? []).compactMap { (resource: TemplateNode) -> FunctionSource? in
            let isServerless: Bool = resource["Type"]?.text == "AWS::Serverless::Function"
            guard isServerless || resource["Type"]?.text == "AWS::Lambda::Function" else { return nil }
            let globals: TemplateNode? = isServerless ? root["Globals"]?["Function"] : nil
            let property: (String) -> TemplateNode? = { resource["Properties"]?[$0] ?? globals?[$0] }
            let code: TemplateNode? = property(isServerless ? "CodeUri" : "Code")
            guard property("InlineCode") == nil, property("ImageUri") == nil,
                let path = code == nil && isServerless ? "." : code?.text
            else { return nil }
            return FunctionSource(
                path: path,
                location: path.hasBytePrefix("/") ? path : "\(folder)/\(path)",
                runtime: property("Runtime")?.text ?? "",
                handler: property("Handler")?.text ?? "",
                metadata: resource["Metadata"]
            )
        }
    }

    /// What shows that the code has not been built; nil if nothing does.
    func signOfMissingBuild() throws(TemplateError) -> String? {
        guard !skipsBuild, !location.lowercased().hasSuffix(".zip"), !location.lowercased().hasSuffix(".jar") else {
            return nil
        }
        // The template that `sam build` writes keeps `BuildMethod`, and marks each function that it has built.
        if let method = metadata?["BuildMethod"]?.text, metadata?["SamResourceId"] == nil,
            !Self.interpreters.contains(where: method.hasBytePrefix)
        {
            return "its function has the BuildMethod \(method.prefix(40))"
        }
        if let file = typeScriptHandler { return "its handler is in the TypeScript file \(file)" }
        guard let toolchain = Self.toolchains.first(where: { $0.runtimes.contains(where: runtime.hasBytePrefix) })
        else { return nil }
        let names: [String] = try names()
        guard !names.contains(where: { $0 == handler || toolchain.results.contains(where: $0.hasSuffix) }) else {
            return nil
        }
        return names.first { toolchain.projects.contains(where: $0.hasSuffix) }.map {
            "it has \($0), and no compiled program"
        }
    }

    /// The file that lists libraries, if the folder has none of them. The worker's machine may have them.
    func listOfMissingLibraries() throws(TemplateError) -> String? {
        guard !skipsBuild, metadata?["SamResourceId"] == nil else { return nil }
        let names: [String] = try names()
        if runtime.hasBytePrefix("python"), !names.contains(where: { $0.hasSuffix(".dist-info") }),
            let lines = text(of: "requirements.txt")?.split(whereSeparator: \.isNewline),
            lines.contains(where: { $0.first?.isLetter == true })
        {
            return "requirements.txt"
        }
        let lacksModules: Bool = runtime.hasBytePrefix("nodejs") && !names.contains("node_modules")
        return lacksModules && text(of: "package.json")?.contains("\"dependencies\"") == true ? "package.json" : nil
    }

    private var skipsBuild: Bool { metadata?["SkipBuild"]?.text?.lowercased() == "true" }

    /// The handler's module, if it exists only as TypeScript.
    private var typeScriptHandler: String? {
        let start: String.Index = handler.lastIndex(of: "/") ?? handler.startIndex
        guard let end = handler[start...].firstIndex(of: ".") else { return nil }
        let module: String = String(handler[..<end])
        let exists: (String) -> Bool = { (ending: String) -> Bool in
            InputFile.isFolder(location)
                ? FileManager.default.fileExists(atPath: "\(location)/\(module)\(ending)")
                : location.hasSuffix("/\(module)\(ending)")
        }
        guard !runtime.hasBytePrefix("provided"), ![".js", ".mjs", ".cjs", ".py", ".rb"].contains(where: exists) else {
            return nil
        }
        return [".ts", ".mts", ".cts", ".tsx"].first(where: exists).map { module + $0 }
    }

    private func names() throws(TemplateError) -> [String] {
        guard InputFile.isFolder(location) else { return [] }
        do { return try FileManager.default.contentsOfDirectory(atPath: location).sorted() } catch {
            throw TemplateError(line: nil, "\(location) cannot be listed: \(error.localizedDescription)")
        }
    }

    /// Nil for a file that cannot be read, which the packing of the folder reports.
    private func text(of name: String) -> String? {
        do { return try StackFile.text(at: "\(location)/\(name)", maximumBytes: InputFile.Limit.document.bytes) } catch
        {
            return nil
        }
    }
}
