import AWSWire
import EventModel
import Pipes
import ServiceKit

extension PipeService {
    static let tags: TagDialect = {
        var dialect = TagDialect(tooMany: .tooManyPipeTags)
        (dialect.field, dialect.entry) = ("tags", nil)
        return dialect
    }()

    var tagOperations: [DeclaredOperation] {
        let path = "/tags/{resourceArn}"
        let tagged = Resolver<ResourceKey>(["pipe"], field: "resourceArn", length: 1...1_600) {
            [pipes] text, call throws(AWSError) in
            guard let key = ARN(text).flatMap(ResourceKey.init(pipe:)), key.region == call.region else {
                throw .validation("\(text) is not the ARN of a pipe in \(call.region).")
            }
            return pipes.resolve(key)
        }
        let (addition, removal) = (
            RESTBinding("POST", path), RESTBinding("DELETE", path, query: [WireMember("tagKeys", .list(.text))])
        )
        return [
            AWSOperation("ListTagsForResource", on: tagged, audit: .read, rest: RESTBinding("GET", path)).returning {
                [self] request throws(AWSError) in ["tags": Self.tags.json(try existing(request.address).tags)]
            },
            AWSOperation(
                "TagResource",
                on: tagged,
                audit: .change("resourceArn tags"),
                rest: addition,
                decode: Self.tags.additions
            )
            .addingTags().run(editTags),
            // An empty list leaves no trace in a query string, so the field is optional.
            AWSOperation("UntagResource", on: tagged, audit: .change("resourceArn tagKeys"), rest: removal) {
                TagEdit(removed: $0.strings("tagKeys", length: 0...50, element: 1...128) ?? [])
            }.removingTags().run(editTags),
        ]
    }

    private func editTags(_ request: Request<ResourceKey, TagEdit>, _ respond: @escaping Respond) {
        let respondEmpty: Respond = { respond($0.map { _ in [:] }) }
        modify(request.address, respondEmpty) { [edit = request.fields] in $0.tags = edit.apply(to: $0.tags) }
    }
}
