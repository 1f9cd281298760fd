import EventModel
import Foundation
import InputFiles
import SansIO
import StackTemplates
import Stacks
import TemplateTree
import TextFiles

/// The stacks at a path, with the values that the user gives them. Reading it makes no call.
package struct StackProject {
    struct Stack {
        var request: StackRequest
        /// What `--stack` and the prefix of a parameter may call it, beside its name.
        var displayName: String
        /// The template, as messages name it.
        var file: String
        /// Where a CDK app has placed it.
        var account: String?
        var region: String?
    }

    /// A template and the folder in which its paths begin.
    private struct Document {
        var root: TemplateNode
        /// As messages name it.
        var file: String
        var folder: String
    }

    /// What `describe-stacks` and `busbar stack show` print for a secret.
    private static let mask: String = "****"
    private static let templateNames: [String] = ["template.yaml", "template.yml", "template.json"]

    /// Dependencies first.
    private(set) var stacks: [Stack]
    /// The stacks of an app that `--stack` leaves out, if their templates can be read.
    private(set) var unselected: [Stack] = []
    package let code: LocalCode

    package init(_ options: ProjectOptions, environment: [String: String], warn: @escaping (String) -> Void)
        throws(StackFailure)
    {
        let path: String = try Self.locate(options.path)
        if CloudAssembly.isAssembly(path) {
            let assembly: CloudAssembly = try CloudAssembly(at: path)
            code = LocalCode(folder: assembly.folder, warn: warn)
            stacks = try Self.stacks(of: assembly, options, warn: warn)
            for stack in assembly.stacks where !stacks.contains(where: { $0.displayName == stack.displayName }) {
                do throws(StackFailure) {
                    unselected.append(try Self.stack(stack, of: assembly, named: stack.name))
                } catch {
                    warn("\(stack.displayName) cannot be read, so it is not compared with the selected stacks")
                }
            }
        } else {
            let document: Document = try Self.document(at: path, options, warn: warn)
            let functions: [FunctionSource] = FunctionSource.all(in: document.root, folder: document.folder)
            code = LocalCode(folder: document.folder, functions: functions, warn: warn)
            stacks = [try Self.stack(of: document, options)]
        }
        let given: GivenValues = try GivenValues(options, environment: environment)
        code.withhold(given.files)
        // A value for one stack overrides one for all.
        let specific: [GivenValues.Parameter] = given.parameters.filter { parameter in
            stacks.contains { Self.name(in: parameter.key, for: $0) != nil }
        }
        for parameter in given.parameters.filter({ !specific.contains($0) }) + specific {
            try assign(parameter, isSpecific: specific.contains(parameter), warn: warn)
        }
        try refuseMasks()
        for index in stacks.indices {
            stacks[index].request.skips = options.skips
            stacks[index].request.abandons = options.abandons
            stacks[index].request.accepts = options.accepts
            guard let tags = given.tags else { continue }
            let own: [StackTag] = options.removesTags ? [] : stacks[index].request.tags ?? []
            stacks[index].request.tags =
                own.filter { tag in !tags.contains { TextKey($0.key) == TextKey(tag.key) } } + tags
        }
    }

    /// The template or the cloud assembly that a path stands for.
    static func locate(_ path: String) throws(StackFailure) -> String {
        guard InputFile.isFolder(path) else { return path }
        let folder: String = path.hasSuffix("/") ? path : "\(path)/"
        var found: [String] = templateNames.map { folder + $0 }.filter { FileManager.default.fileExists(atPath: $0) }
        if CloudAssembly.isAssembly("\(folder)cdk.out") { found.append("\(folder)cdk.out") }
        if found.count == 1 { return found[0] }
        guard found.isEmpty else {
            throw StackFailure("\(path) has more than one project. Name one of them:", details: found)
        }
        if CloudAssembly.isAssembly(path) { return path }
        if FileManager.default.fileExists(atPath: "\(folder)cdk.json") {
            throw StackFailure("\(path) is a CDK app without a cdk.out: run cdk synth first.")
        }
        throw StackFailure(
            "\(path) has no template.yaml, template.yml, template.json or cdk.out: name the template's file."
        )
    }

    /// Where the paths in a template begin. For one that comes through a pipe, that is the working directory.
    private static func folder(of file: String) -> String {
        guard TextFile.isRegular(file), !file.hasBytePrefix("/dev/"), let end = file.lastIndex(of: "/") else {
            return "."
        }
        return String(file[..<end])
    }

    /// A project's folder stands for its build, if it has one.
    private static func document(at path: String, _ options: ProjectOptions, warn: (String) -> Void)
        throws(StackFailure) -> Document
    {
        guard options.stacks.isEmpty else {
            throw StackFailure(
                "--stack selects among the stacks of a cdk.out. Name the stack of a template with --name."
            )
        }
        let file: String = path == InputFile.standardInput ? "standard input" : path
        let root: TemplateNode
        do { root = try TemplateDocument.read(path) { warn("\(file): \($0)") } } catch {
            throw StackFailure([error], in: file)
        }
        let source: Document = Document(root: root, file: file, folder: folder(of: path))
        if let configuration = SAMBuild.configuration(inOrAbove: source.folder) {
            warn(
                "\(configuration) is not read. Give its values with --name, --parameter, --tag, --region and --profile"
            )
        }
        guard let build = SAMBuild(in: source.folder) else { return source }
        guard InputFile.isFolder(options.path) else {
            warn(
                "this deploys the code as it is. For the result of sam build, with its libraries, name \(build.template)"
            )
            return source
        }
        let built: TemplateNode = try build.root(madeFrom: root, at: path)
        return Document(root: built, file: build.template, folder: folder(of: build.template))
    }

    private static func stack(of document: Document, _ options: ProjectOptions) throws(StackFailure) -> Stack {
        let template: StackTemplate = try Self.template(document.root, in: document.file)
        guard let name = options.name else { throw StackFailure("The stack needs a name: add --name NAME.") }
        return Stack(request: StackRequest(name: name, template: template), displayName: name, file: document.file)
    }

    private static func stacks(of assembly: CloudAssembly, _ options: ProjectOptions, warn: (String) -> Void)
        throws(StackFailure) -> [Stack]
    {
        let all: [String] = assembly.stacks.map(\.displayName)
        for wanted in options.stacks
        where !assembly.stacks.contains(where: { [$0.name, $0.displayName].contains(wanted) }) {
            throw StackFailure("The app has no stack \(wanted). Give --stack one of these:", details: all)
        }
        let selected: [CloudAssembly.Stack] = assembly.stacks.filter {
            options.stacks.isEmpty || options.stacks.contains($0.name) || options.stacks.contains($0.displayName)
        }
        guard options.name == nil || selected.count == 1 else {
            throw StackFailure("--name names one stack. Remove it, or select one of these with --stack:", details: all)
        }
        var stacks: [Stack] = []
        for stack in selected {
            for note in stack.notes { warn("\(stack.displayName): \(note)") }
            stacks.append(try Self.stack(stack, of: assembly, named: options.name ?? stack.name))
        }
        return stacks
    }

    private static func stack(_ stack: CloudAssembly.Stack, of assembly: CloudAssembly, named name: String)
        throws(StackFailure) -> Stack
    {
        let request: StackRequest = StackRequest(
            name: name,
            template: try template(try assembly.template(of: stack), in: stack.templateFile),
            parameters: stack.parameters,
            tags: stack.tags
        )
        return Stack(
            request: request,
            displayName: stack.displayName,
            file: stack.templateFile,
            account: stack.account,
            region: stack.region
        )
    }

    private static func template(_ root: TemplateNode, in file: String) throws(StackFailure) -> StackTemplate {
        do { return try StackTemplate(root) } catch { throw StackFailure(error.errors, in: file) }
    }

    /// The parameter that a key such as `Orders:Size` names for a stack; nil without that stack's prefix.
    private static func name(in key: String, for stack: Stack) -> String? {
        let prefix: String? = ["\(stack.request.name):", "\(stack.displayName):"].first { key.hasBytePrefix($0) }
        return prefix.map { String(decoding: key.utf8.dropFirst($0.utf8.count), as: UTF8.self) }
    }

    /// A mask would replace the secret that it stands for.
    private func refuseMasks() throws(StackFailure) {
        let names: [String] = stacks.flatMap { (stack: Stack) -> [String] in
            let shown: [String] = stack.request.template.parameters.filter { !$0.isSecret }.map(\.name)
            return stack.request.parameters.filter { $0.text == Self.mask && !shown.contains($0.name) }.map(\.name)
        }
        guard !names.isEmpty else { return }
        throw StackFailure(
            "\(Self.mask) only hides a secret. Give the real values of these with --parameter-file or --parameter-env:",
            details: Set(names).sorted()
        )
    }

    /// Gives a value to each stack that has its parameter.
    private mutating func assign(_ given: GivenValues.Parameter, isSpecific: Bool, warn: (String) -> Void)
        throws(StackFailure)
    {
        var isUsed: Bool = false
        for index in stacks.indices {
            let request: StackRequest = stacks[index].request
            guard let name = isSpecific ? Self.name(in: given.key, for: stacks[index]) : given.key else { continue }
            let declared: StackTemplate.Parameter? = request.template.parameters.first {
                TextKey($0.name) == TextKey(name)
            }
            guard declared != nil || StackTemplate.isReference(name) else { continue }
            if given.isHidden, declared?.isSecret == false {
                warn("the parameter \(name) is shown and recorded. If it is a secret, give it NoEcho: true")
            }
            let others: [StackInputs.Value] = request.parameters.filter { TextKey($0.name) != TextKey(name) }
            stacks[index].request.parameters = others + [StackInputs.Value(name: name, text: given.text)]
            isUsed = true
        }
        guard !isUsed else { return }
        let known: [String] = Set(stacks.flatMap { $0.request.template.parameters.map(\.name) }).sorted()
        let advice: String = known.isEmpty ? "Remove it." : "Remove it, or name one of these:"
        throw StackFailure("No template has the parameter \(given.key). \(advice)", details: known)
    }
}
