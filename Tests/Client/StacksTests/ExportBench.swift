import EventModel
import MemoryPorts
import SansIO
import StackCalls
import StackClient
import StackExport
import StackResources
import StackTemplates
import Stacks
import TemplateTree

/// Exports the first account of a scene, and deploys the text of the templates into the second.
final class ExportBench {
    /// Changes calls and their responses, to stand for what only AWS has.
    final class Editor: AWSCaller {
        let caller: any AWSCaller
        let edit: (String, JSONObject, (JSONObject) throws(CallFailure) -> JSONObject) throws -> JSONObject

        init(
            _ caller: any AWSCaller,
            edit: @escaping (String, JSONObject, (JSONObject) throws(CallFailure) -> JSONObject) throws -> JSONObject
        ) {
            (self.caller, self.edit) = (caller, edit)
        }

        func call(_ service: StackService, _ operation: String, _ input: JSONObject) throws(CallFailure) -> JSONObject {
            do {
                return try edit(operation, input) { (input) throws(CallFailure) in
                    try caller.call(service, operation, input)
                }
            } catch {
                throw error as? CallFailure ?? CallFailure(.uncertain, "\(error)")
            }
        }
    }

    let stacks: EngineBench
    var scene: StackScene { stacks.scene }
    var request: ExportRequest

    init() throws {
        stacks = try EngineBench()
        let known: Set<TextKey> = ["arn:aws:iam::aws:policy/AmazonSQSReadOnlyAccess"]
        request = ExportRequest(origin: .busbar, now: stacks.scene.shard.now, managedPolicies: known)
    }

    /// JSON with single quotes, in which `#1` and `#2` are the accounts, and `#:` is the first with its region.
    static func json(_ members: String) throws -> JSONObject {
        let text = members.replacing("#:", with: "\(StackScene.region):#1:").replacing("#1", with: StackScene.first)
            .replacing("#2", with: StackScene.second).replacing("'", with: "\"")
        return try JSONValue(parsing: "{\(text)}").object ?? [:]
    }

    /// One call on each line: the service, the operation and its fields. A field with `~` before its name is sent as JSON text.
    /// A line that begins with a space continues the one before.
    @discardableResult
    func run(_ script: String, as account: String = StackScene.first) throws -> JSONObject {
        func spelled(_ value: JSONValue) -> JSONValue {
            if let list = value.array { return .array(list.map(spelled)) }
            guard var object = value.object else { return value }
            object.members = object.members.map {
                $0.key.hasPrefix("~")
                    ? .init(key: String($0.key.dropFirst()), value: .string($0.value.text))
                    : .init(key: $0.key, value: spelled($0.value))
            }
            return .object(object)
        }
        var output = JSONObject()
        for line in script.replacing("\n ", with: " ").split(separator: "\n") {
            let words = line.split(separator: " ", maxSplits: 2).map(String.init)
            let input = spelled(.object(try Self.json(words[2]))).object ?? [:]
            output = try scene.call(StackService(rawValue: words[0]) ?? .sts, words[1], input, as: account)
        }
        return output
    }

    func export(from site: ResourceSite? = nil) throws -> AccountExport {
        try AccountExport(request, from: site ?? scene.site())
    }

    func site(
        editing edit:
            @escaping (String, JSONObject, (JSONObject) throws(CallFailure) -> JSONObject) throws -> JSONObject
    ) -> ResourceSite {
        var site = scene.site()
        site.caller = Editor(site.caller, edit: edit)
        return site
    }

    /// Gives every secret a value, and returns whether a second plan is empty.
    @discardableResult
    func deploy(_ export: AccountExport, choosing choices: [String: String] = [:]) throws -> Bool {
        var isSettled = true
        for (index, file) in export.templates.enumerated() {
            let values = file.parameters.compactMap { parameter in
                let secret = parameter.name.hasSuffix("Endpoint") ? "https://example.com/given" : "given"
                return (choices[parameter.name] ?? (parameter.isSecret ? secret : nil))
                    .map { StackInputs.Value(name: parameter.name, text: $0) }
            }
            let template = try StackTemplate(try TemplateDocument.parse(file.text))
            let wanted = StackRequest(name: "part\(index)", template: template, parameters: values)
            let engine = stacks.engine(at: scene.site(for: StackScene.second))
            _ = try engine.apply(try engine.plan(wanted), consent: EngineBench.all)
            isSettled = try engine.plan(wanted).isEmpty && isSettled
        }
        return isSettled
    }

    /// The bodies that arrive in a queue.
    func receive(_ queue: String, as account: String) throws -> [String] {
        let fields = "'QueueUrl':'/\(account)/\(queue)','MaxNumberOfMessages':10,'WaitTimeSeconds':2"
        scene.advance(by: .seconds(2))
        let messages = try run("sqs ReceiveMessage \(fields)", as: account)["Messages"]?.array ?? []
        return messages.compactMap { $0.object?["Body"]?.string }.sorted()
    }

    /// The parts that a text lacks.
    static func missing(_ parts: [String], in text: String) -> [String] {
        parts.filter { !text.contains($0.replacing("#1", with: StackScene.first)) }
    }
}

extension AccountExport {
    var text: String { templates.map(\.text).joined() }

    /// Without the comments.
    var body: String { text.split(separator: "\n").filter { !$0.hasPrefix("#") }.joined(separator: "\n") }

    var logicalIDs: [String] {
        templates.flatMap {
            (try? TemplateDocument.parse($0.text))?["Resources"]?.members?.map(\.key) ?? ["unreadable"]
        }
    }

    /// One line for each remark: its kind, its subject and its reason.
    var report: String { remarks.map { "\($0.kind.rawValue) \($0.subject) | \($0.reason)" }.joined(separator: "\n") }
}
