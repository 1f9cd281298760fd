import Foundation
import SansIO
import StackTemplates
import Stacks
import TemplateTree

/// The stacks that `cdk synth` has written to a folder, including those of stages.
package struct CloudAssembly {
    package struct Stack {
        package var name: String
        /// Its path in the app, such as `Prod/Orders`.
        package var displayName: String
        /// As messages name it.
        package var templateFile: String
        /// Nil unless the app fixes it.
        package var account: String?
        package var region: String?
        package var tags: [StackTag] = []
        package var parameters: [StackInputs.Value] = []
        /// The display names of the stacks that come first.
        package var dependencies: [String] = []
        /// The stack's settings that have no effect.
        package var notes: [String] = []

        var template: TemplateNode
        var assetManifests: [String] = []
        /// Why the CDK would not deploy it.
        var objections: [String] = []
    }

    /// Dependencies first, and otherwise in the order of the app.
    package let stacks: [Stack]
    private let files: AssemblyFolder

    /// Where the paths of code begin.
    package var folder: String { files.path }

    package static func isAssembly(_ path: String) -> Bool {
        FileManager.default.fileExists(atPath: "\(path)/\(AssemblyManifests.fileName)")
    }

    package init(at path: String) throws(StackFailure) {
        files = try AssemblyFolder(path)
        var manifests: AssemblyManifests = AssemblyManifests(files: files)
        try manifests.readAll()
        guard !manifests.stacks.isEmpty else { throw StackFailure("\(path) has no stacks.") }
        stacks = try Self.ordered(StackOutputReferences.replaced(in: manifests.stacks))
    }

    /// The stack's template with local code, and with ordinary resources in place of the CDK's own custom ones.
    package func template(of stack: Stack) throws(StackFailure) -> TemplateNode {
        guard stack.objections.isEmpty else {
            throw StackFailure("\(stack.displayName) cannot be deployed:", details: stack.objections)
        }
        var template: TemplateNode = stack.template
        guard let section = template["Resources"], let declared = section.members else { return template }
        var resources: [TemplateNode.Member] = declared
        CDKCustomResources.replace(in: &resources, outputs: template["Outputs"])
        let assets: [TextKey: Asset] = try assets(of: stack)
        for index in resources.indices where resources[index].value["Type"]?.text == "AWS::Lambda::Function" {
            // Other code stays as it is, and the plan lists it as unsupported.
            guard let code = resources[index].value["Properties"]?["Code"], let key = code["S3Key"]?.text,
                let asset = assets[TextKey(key)]
            else { continue }
            let path: String = try files.locate(asset.path, in: asset.manifest)
            resources[index].value.setMember(["Properties", "Code"], to: TemplateNode(text: path, line: code.line))
        }
        template.setMember(["Resources"], to: TemplateNode(line: section.line, .mapping(resources)))
        return CDKCustomResources.resolvingAttributes(in: template, declared: declared)
    }

    private struct Asset {
        var path: TemplateNode
        var manifest: String
    }

    /// By their key in the bucket, which has a hash of the content. Those that a program has yet to build have no path.
    private func assets(of stack: Stack) throws(StackFailure) -> [TextKey: Asset] {
        var assets: [TextKey: Asset] = [:]
        for manifest in stack.assetManifests {
            for file in try files.members(try files.read(manifest)["files"], in: manifest) {
                guard let path = file.value["source"]?["path"] else { continue }
                for destination in try files.members(file.value["destinations"], in: manifest) {
                    guard let key = destination.value["objectKey"]?.text else { continue }
                    assets[TextKey(key)] = Asset(path: path, manifest: manifest)
                }
            }
        }
        return assets
    }

    private static func ordered(_ stacks: [Stack]) throws(StackFailure) -> [Stack] {
        var waiting: [Stack] = stacks
        var result: [Stack] = []
        var done: Set<TextKey> = []
        while !waiting.isEmpty {
            guard let next = waiting.firstIndex(where: { $0.dependencies.allSatisfy { done.contains(TextKey($0)) } })
            else {
                throw StackFailure(
                    "These stacks have or need a cycle of dependencies:",
                    details: waiting.map(\.displayName)
                )
            }
            done.insert(TextKey(waiting[next].displayName))
            result.append(waiting.remove(at: next))
        }
        return result
    }
}
