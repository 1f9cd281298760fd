import Assembly
import Authorization
import EventModel
import ExampleService
import Foundation
import MemoryNode
import MemoryPorts
import Router
import SansIO
import ServiceHosting
import Synchronization
import Testing

@testable import AWSWire

/// Finds the fields of all declared operations, by calling them in memory and recording what they ask a `ConstraintChecker` for.
final class DeclaredShapes {
    /// The fields of one operation, by the path of their parent in lower case.
    private typealias Fields = [String: [String: ConstraintChecker.Field]]

    private let shard = VirtualShard()
    private let parts: AssembledNode
    private let account: AccountID

    init(hasExampleService: Bool = false) throws {
        account = try #require(AccountID("111122223333"))
        let store = MemoryStore { [shard] in shard.post($0) }
        let environment = MemoryEnvironment(clock: shard, store: store, seed: 1)
        parts = AssembledNode(hosting: [account], AssemblySettings(), in: environment)
        if hasExampleService { parts.front.serve([NoteService(parts.router)], of: parts.router) }
        parts.start { _ in }
        shard.run()
        // Some handlers read their fields only if their queue exists.
        _ = call("sqs", "CreateQueue", ["QueueName": "a"])
    }

    /// Calls an operation as the root, and returns whether it succeeded.
    func call(_ service: String, _ name: String, _ input: JSONObject) -> Bool {
        let call = APICall(
            caller: .root(of: account),
            region: "us-east-1",
            requestID: "id",
            now: shard.now,
            input: input,
            endpoint: "",
            work: WorkBudget()
        )
        var hasSucceeded = false
        parts.front.services.all.first { $0.model.name == service }?.model.operations[name]?.run(call) {
            if case .success = $0 { hasSucceeded = true }
        }
        shard.run()
        shard.advance(by: .milliseconds(20))
        return hasSucceeded
    }

    /// What `declared_shapes.py` reads, with one operation on each line.
    func text() -> String {
        let operations = parts.front.services.all.map(\.model).sorted { $0.name < $1.name }.flatMap { model in
            model.operations.sorted { $0.key < $1.key }.map { describe($0.key, $0.value, of: model) }
        }
        return "[\n" + operations.map(\.text).joined(separator: ",\n") + "\n]\n"
    }

    private func describe(_ name: String, _ operation: ServiceOperation, of model: ServiceModel) -> JSONValue {
        var output: JSONObject = [
            "service": .string(model.name), "signingName": .string(model.signingName), "name": .string(name),
            "effect": .string("\(operation.audit.kind)"),
            "fields": Self.describe(fields(of: name, in: model.name), under: ""),
        ]
        for case .json(_, let prefix, _) in model.protocols { output["target"] = .string("\(prefix).\(name)") }
        output["path"] = model.pathName.map { .string("/service/\($0)/operation/\(name)") }
        if let rest = operation.rest {
            let names = { (members: [WireMember]) in
                JSONValue.object(JSONObject(members.map { .init(key: $0.name, value: .string($0.wireName)) }))
            }
            output["rest"] = .object([
                "method": .string(rest.method), "path": .string(rest.path), "query": names(rest.query),
                "headers": names(rest.headers), "payload": rest.payload.map { .string($0.member) } ?? .null,
            ])
        }
        return .object(output)
    }

    /// Each call fills in the fields that the earlier ones asked for, which leads the decoder further.
    private func fields(of name: String, in service: String) -> Fields {
        let found = Mutex<Fields>([:])
        let record: @Sendable (ConstraintChecker.Field) -> Void = { field in
            let parent = field.parent.lowercased().replacing(".1.member", with: "")
            found.withLock { $0[parent, default: [:]][field.name] = field }
        }
        var (known, count): (Fields, Int) = ([:], -1)
        while count < known.values.joined().count {
            count = known.values.joined().count
            ConstraintChecker.$observer.withValue(record) {
                for isFull in [false, true] { _ = call(service, name, Self.sample(known, under: "", isFull: isFull)) }
            }
            known = found.withLock { $0 }
        }
        return known
    }

    private static func path(_ parent: String, _ name: String) -> String {
        (parent.isEmpty ? name : "\(parent).\(name)").lowercased()
    }

    private static func sample(_ fields: Fields, under parent: String, isFull: Bool) -> JSONObject {
        var object = JSONObject()
        for (name, field) in fields[parent] ?? [:] where isFull || field.isRequired {
            let nested = JSONValue.object(sample(fields, under: path(parent, name), isFull: isFull))
            object[name] =
                switch field.kind {
                case .string: .string(field.values?.first ?? "a")
                case .integer, .number: .integer(field.range?.lowerBound ?? 1)
                case .boolean: false
                case .object: nested
                case .list: .array([nested])
                }
        }
        return object
    }

    private static func describe(_ fields: Fields, under parent: String) -> JSONValue {
        var output = JSONObject()
        for (name, field) in (fields[parent] ?? [:]).sorted(by: { $0.key < $1.key }) {
            var shape: JSONObject = ["kind": .string(field.kind.rawValue), "required": .bool(field.isRequired)]
            shape["min"] = field.range.map { .integer($0.lowerBound) }
            shape["max"] = field.range.map { .integer($0.upperBound) }
            shape["values"] = field.values.map { .array($0.map(JSONValue.string)) }
            shape["fields"] = describe(fields, under: path(parent, name))
            output[name] = .object(shape)
        }
        return .object(output)
    }
}
