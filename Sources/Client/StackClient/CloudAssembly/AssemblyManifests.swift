import SansIO
import StackTemplates
import Stacks
import TemplateTree

/// Reads the manifest of an app, and those of its stages.
struct AssemblyManifests {
    static let fileName: String = "manifest.json"
    private static let maximumStacks: Int = 500
    private static let maximumManifests: Int = 200
    private static let stackType: String = "aws:cloudformation:stack"

    private let files: AssemblyFolder
    private(set) var stacks: [CloudAssembly.Stack] = []
    private var visited: Set<TextKey> = []

    init(files: AssemblyFolder) { self.files = files }

    mutating func readAll() throws(StackFailure) {
        try read(try files.locate(TemplateNode(text: Self.fileName, line: 1), in: Self.fileName))
    }

    private mutating func read(_ file: String) throws(StackFailure) {
        guard visited.insert(TextKey(file)).inserted, visited.count <= Self.maximumManifests else {
            throw StackFailure(
                "\(files.shown(file)) is included twice, or the app has more than \(Self.maximumManifests) stages."
            )
        }
        let manifest: TemplateNode = try files.read(file)
        guard manifest["version"]?.text != nil else {
            throw files.failure(manifest, in: file, "this is no manifest of cdk synth: it lacks a version.")
        }
        if let missing = manifest["missing"]?.list, !missing.isEmpty {
            throw StackFailure(
                "The templates have dummy values in place of these lookups. Add them to cdk.context.json, and run cdk synth again:",
                details: missing.compactMap { $0["key"]?.text }
            )
        }
        let artifacts: [TemplateNode.Member] = try files.members(manifest["artifacts"], in: file)
        var byID: [TextKey: TemplateNode] = [:]
        for artifact in artifacts { byID[TextKey(artifact.key)] = artifact.value }
        for artifact in artifacts {
            switch artifact.value["type"]?.text {
            case Self.stackType:
                try add(try stack(artifact, among: byID, in: file), of: artifact.value, in: file)
            case "cdk:cloud-assembly":
                let folder: String = try files.locate("directoryName", of: artifact.value, in: file)
                let name: TemplateNode = TemplateNode(text: Self.fileName, line: 1)
                try read(try files.locate(name, in: "\(folder)/\(Self.fileName)"))
            case nil:
                throw files.failure(artifact.value, in: file, "the artifact lacks a type.")
            default:
                // Stacks find their assets through their dependencies. The other artifacts are reports.
                continue
            }
        }
    }

    private mutating func add(_ stack: CloudAssembly.Stack, of artifact: TemplateNode, in file: String)
        throws(StackFailure)
    {
        guard stacks.count < Self.maximumStacks else {
            throw files.failure(artifact, in: file, "an app can have at most \(Self.maximumStacks) stacks.")
        }
        guard !stacks.contains(where: { TextKey($0.displayName) == TextKey(stack.displayName) }) else {
            throw files.failure(artifact, in: file, "another stack is called \(stack.displayName) too.")
        }
        stacks.append(stack)
    }

    private func stack(_ artifact: TemplateNode.Member, among artifacts: [TextKey: TemplateNode], in file: String)
        throws(StackFailure) -> CloudAssembly.Stack
    {
        let properties: TemplateNode? = artifact.value["properties"]
        let templateFile: String = try files.locate("templateFile", of: artifact.value, in: file)
        var stack: CloudAssembly.Stack = CloudAssembly.Stack(
            name: properties?["stackName"]?.text ?? artifact.key,
            displayName: artifact.value["displayName"]?.text ?? artifact.key,
            templateFile: files.shown(templateFile),
            template: try files.read(templateFile, maximumBytes: TemplateDocument.maximumBytes)
        )
        if let environment = artifact.value["environment"] { try place(&stack, in: environment, of: file) }
        for tag in try files.members(properties?["tags"], in: file) {
            stack.tags.append(StackTag(key: tag.key, value: try files.text(tag.value, in: file)))
        }
        for parameter in try files.members(properties?["parameters"], in: file) {
            stack.parameters.append(
                StackInputs.Value(name: parameter.key, text: try files.text(parameter.value, in: file))
            )
        }
        if properties?["terminationProtection"]?.text == "true" {
            stack.notes.append("terminationProtection has no effect. Protect resources with a removal policy")
        }
        if properties?["notificationArns"]?.children.isEmpty == false {
            stack.notes.append("notificationArns have no effect")
        }
        for dependency in artifact.value["dependencies"]?.children ?? [] {
            let id: String = try files.text(dependency, in: file)
            guard let other = artifacts[TextKey(id)] else {
                throw files.failure(dependency, in: file, "the dependency \(id) is not in the manifest.")
            }
            if other["type"]?.text == Self.stackType { stack.dependencies.append(other["displayName"]?.text ?? id) }
            guard other["type"]?.text == "cdk:asset-manifest" else { continue }
            let manifest: String = try files.locate("file", of: other, in: file)
            if !stack.assetManifests.contains(manifest) { stack.assetManifests.append(manifest) }
        }
        stack.objections = try objections(to: artifact.value, in: file)
        return stack
    }

    private func place(_ stack: inout CloudAssembly.Stack, in environment: TemplateNode, of file: String)
        throws(StackFailure)
    {
        let parts: [Substring] = try files.text(environment, in: file).split(separator: "/")
        guard parts.count == 3, parts[0] == "aws:" else {
            throw files.failure(environment, in: file, "an environment has the form aws://ACCOUNT/REGION.")
        }
        stack.account = parts[1] == "unknown-account" ? nil : String(parts[1])
        stack.region = parts[2] == "unknown-region" ? nil : String(parts[2])
    }

    /// `cdk synth` writes its files even if a construct reports an error.
    private func objections(to artifact: TemplateNode, in file: String) throws(StackFailure) -> [String] {
        var constructs: [TemplateNode.Member] = try files.members(artifact["metadata"], in: file)
        if let name = artifact["additionalMetadataFile"] {
            constructs += try files.read(try files.locate(name, in: file)).members ?? []
        }
        var objections: [String] = []
        for construct in constructs {
            for entry in construct.value.children {
                if entry["type"]?.text == "aws:cdk:error" {
                    objections.append("\(construct.key): \(entry["data"]?.text ?? "the CDK has reported an error")")
                } else if entry["type"]?.text == "aws:cdk:asset" {
                    objections.append(
                        "\(construct.key): an asset of the legacy synthesizer. Use DefaultStackSynthesizer"
                    )
                }
            }
        }
        return objections
    }
}
