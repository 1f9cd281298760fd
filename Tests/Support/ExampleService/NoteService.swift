import AWSWire
import Authorization
import EventModel
import Router
import ServiceHosting
import ServiceKit

/// A complete service in one module: durable resources, an API with policies and audit, and a target kind.
package final class NoteService: APIService {
    package static var registration: ServiceRegistration {
        ServiceRegistration(outline) { router in
            let notes = ResourceTable<Note>(router.resourceStorage, quota: 3)
            router.attach(notes)
            router.durableServices.add(notes)
            router.register(NoteTarget.self, backend: notes)
        } api: {
            NoteService($0.router)
        }
    }

    private static var outline: ServiceModel {
        ServiceModel(name: "notes", protocols: [.json(version: "1.1", targetPrefix: "Notes")])
    }

    private typealias Respond = (APIResult) -> Void
    private let notes: ResourceTable<Note>
    private let decider: any AccessDecider

    private init(_ router: EventRouter) {
        notes = router.attached(ResourceTable<Note>.self)
        decider = router.decider
    }

    package var model: ServiceModel {
        let operations: [String: AuthorizedOperation] = [
            "PutNote": .init(
                action: "notes:PutNote",
                audit: AuditRule(.change, "Name"),
                conditions: { call throws(AWSError) in try Self.tags(call).requestContext },
                resource: note,
                run: put
            ),
            "GetNote": .init(action: "notes:GetNote", audit: AuditRule(.read), resource: note, run: get),
            "DeleteNote": .init(
                action: "notes:DeleteNote",
                audit: AuditRule(.change, "Name"),
                resource: note,
                run: delete
            ),
            "ListNotes": .init(action: "notes:ListNotes", audit: AuditRule(.read), resource: account, run: list),
        ]
        return Self.outline.serving(operations, decider: decider)
    }

    private func note(_ call: APICall) throws(AWSError) -> Resolved<ResourceKey> {
        var input = ConstraintChecker(call.input)
        let name = input.string("Name", required: true, length: 1...64, pattern: .busName) ?? ""
        try input.finish()
        return notes.resolve(notes.key(name, of: call.caller.account, region: call.region))
    }

    private func account(_ call: APICall) -> Resolved<AccountID> {
        Resolved(address: call.caller.account, resource: call.anyResource)
    }

    private static func tags(_ call: APICall) throws(AWSError) -> [Tag] {
        var input = ConstraintChecker(call.input)
        let tags = TagList(&input, tooMany: AWSError(ResourceError.tooManyTags))
        try input.finish()
        return try tags.checked()
    }

    private func put(_ key: ResourceKey, _ call: APICall, respond: @escaping Respond) throws(AWSError) {
        var input = ConstraintChecker(call.input)
        let text = input.string("Text", required: true, length: 0...4_096) ?? ""
        input.secret("Secret", length: 1...256)
        try input.finish()
        let tags = try Self.tags(call)
        notes.put(key) { [notes] current throws(ResourceError) in
            var note = current ?? Note()
            note.text = text
            note.tags = note.tags.merging(tags)
            if let secret = call.input["Secret"]?.string { note.sealedSecret = try notes.seal(secret, for: key) }
            return note
        } completion: {
            respond($0.map { _ in [:] }.mapError { AWSError($0) })
        }
    }

    private func get(_ key: ResourceKey, _ call: APICall, respond: @escaping Respond) throws(AWSError) {
        guard let note = notes[key] else { throw AWSError(ResourceError.notFound(key)) }
        let tags = note.tags.map { JSONValue.object(["Key": .string($0.key), "Value": .string($0.value)]) }
        var output: JSONObject = ["Text": .string(note.text), "Tags": .array(tags)]
        output["Secret"] = note.sealedSecret.flatMap { notes.open($0, for: key) }.map(JSONValue.string)
        respond(.success(output))
    }

    private func delete(_ key: ResourceKey, _ call: APICall, respond: @escaping Respond) {
        notes.delete(key) { (result: Result<Note, AWSError>) in respond(result.map { _ in [:] }) }
    }

    private func list(_ account: AccountID, _ call: APICall, respond: @escaping Respond) throws(AWSError) {
        var input = ConstraintChecker(call.input)
        let page = try Page(&input)
        try input.finish()
        let (names, token) = page.cut(notes.names(of: account, region: call.region))
        var output: JSONObject = ["Names": .array(names.map(JSONValue.string))]
        output["NextToken"] = token.map(JSONValue.string)
        respond(.success(output))
    }
}
