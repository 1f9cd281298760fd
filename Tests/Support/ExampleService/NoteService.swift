import AWSWire
import Authorization
import EventModel
import Router
import ServiceHosting
import ServiceKit

/// A complete service in one module: durable resources, an API with policies and audit, and a target kind.
package final class NoteService: APIService {
    private static var outline: ServiceModel {
        ServiceModel(name: "notes", protocols: [.json(version: "1.1", targetPrefix: "Notes")])
    }

    private struct Content {
        let text: String
        let secret: String?
        let tags: TagList
    }

    private static let tags: TagDialect = TagDialect(tooMany: AWSError(ResourceError.tooManyTags))

    private let notes: ResourceTable<Note>
    private let decider: any AccessDecider

    /// Adds notes to a router that has not started.
    package init(_ router: EventRouter) {
        notes = ResourceTable(router.resourceStorage, quota: 3)
        router.durableServices.add(notes)
        router.register(NoteTarget.self, backend: notes)
        decider = router.decider
    }

    /// Each declaration is all there is to an operation. Its action is `notes:NAME`, and its handler runs only if that is allowed.
    package var model: ServiceModel {
        // The resolver gives handlers and policies the same note, whether or not it exists.
        let note = Resolver(["note"], field: "Name", length: 1...64, pattern: .busName) { [notes] name, call in
            notes.resolve(notes.key(name, of: call.caller.account, region: call.region))
        }
        let operations = [
            // The audit log shows only the fields that are named here, so never the secret.
            AWSOperation("PutNote", on: note, audit: .change("Name Tags"), decode: Self.content)
                .tagging(as: "notes:TagNote") { $0.fields.tags }.run(put),
            AWSOperation("GetNote", on: note, audit: .read).returning(get),
            AWSOperation("DeleteNote", on: note, audit: .change("Name")).run(delete),
            AWSOperation("ListNotes", on: .account, audit: .read) { input throws(AWSError) in try Page(&input) }
                .returning(list),
        ]
        return Self.outline.serving(operations, decider: decider)
    }

    /// Runs before authorization, so every field has a limit. The pipeline reports all violations in one error.
    private static func content(_ input: inout ConstraintChecker) -> Content {
        let text = input.string("Text", required: true, length: 0...4_096) ?? ""
        input.secret("Secret", length: 1...256)
        return Content(text: text, secret: input.unchecked["Secret"]?.string, tags: tags.read(&input))
    }

    private func put(_ request: Request<ResourceKey, Content>, respond: @escaping Respond) {
        let (key, content) = (request.address, request.fields)
        notes.put(key) { [notes] current throws(ResourceError) in
            var note = current ?? Note()
            note.text = content.text
            note.tags = note.tags.merging(content.tags.tags)
            if let secret = content.secret { note.sealedSecret = try notes.seal(secret, for: key) }
            return note
        } completion: {
            respond($0.map { _ in [:] }.mapError { AWSError($0) })
        }
    }

    private func get(_ request: Request<ResourceKey, Void>) throws(AWSError) -> JSONObject {
        let key = request.address
        guard let note = notes[key] else { throw AWSError(ResourceError.notFound(key)) }
        var output: JSONObject = ["Text": .string(note.text), "Tags": Self.tags.json(note.tags)]
        output["Secret"] = note.sealedSecret.flatMap { notes.open($0, for: key) }.map(JSONValue.string)
        return output
    }

    private func delete(_ request: Request<ResourceKey, Void>, respond: @escaping Respond) {
        notes.delete(request.address) { (result: Result<Note, AWSError>) in respond(result.map { _ in [:] }) }
    }

    private func list(_ request: Request<AccountID, Page>) -> JSONObject {
        let page = request.fields
        let (names, last) = page.cut(
            notes.names(of: request.address, region: request.call.region),
            item: JSONValue.string
        )
        return page.output("Names", names, continuingAfter: last)
    }
}
