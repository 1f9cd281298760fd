import AWSWire
import Authorization
import EventModel
import Logs
import ServiceHosting
import ServiceKit

/// Tags, by the ARN of any resource, or by the name of a group in the older operations.
extension LogService {
    static let tags: TagDialect = {
        var dialect = TagDialect(
            tooMany: AWSError(AWSErrorKind("TooManyTagsException"), "A resource can have at most 50 tags.")
        )
        (dialect.field, dialect.keysField, dialect.entry) = ("tags", "tagKeys", nil)
        return dialect
    }()

    var tagOperations: [DeclaredOperation] {
        let types = ["log-group"] + DeliveryPart.Role.allCases.map(\.rawValue)
        let any = Resolver<ResourceKey>(types, field: "resourceArn", length: 1...1_011) {
            [logs] text, call throws(AWSError) in
            guard let arn = ARN(text), let key = ResourceKey(deliveryPart: arn) ?? ResourceKey(logGroup: arn),
                call.owns(key)
            else {
                throw .invalid("Invalid resourceArn: \(text) is no resource of this account and region.")
            }
            return logs.resolve(key)
        }
        let group = Resolver<ResourceKey>(["log-group"], field: "logGroupName", length: 1...512, pattern: .logGroup) {
            [logs] name, call in
            logs.resolve(group: call.key(LogGroup.kind, name))
        }
        var older = Self.tags
        older.keysField = "tags"
        return [
            AWSOperation("TagResource", on: any, audit: .change("resourceArn tags"), decode: Self.tags.additions)
                .addingTags().run(editTags),
            AWSOperation("UntagResource", on: any, audit: .change("resourceArn tagKeys"), decode: Self.tags.removals)
                .removingTags().run(editTags),
            AWSOperation("ListTagsForResource", on: any, audit: .read).returning(listTags),
            AWSOperation("TagLogGroup", on: group, audit: .change("logGroupName tags"), decode: older.additions)
                .addingTags().run(editTags),
            AWSOperation("UntagLogGroup", on: group, audit: .change("logGroupName tags"), decode: older.removals)
                .removingTags().run(editTags),
            AWSOperation("ListTagsLogGroup", on: group, audit: .read).returning(listTags),
        ]
    }

    private func editTags(_ request: Request<ResourceKey, TagEdit>, respond: @escaping Respond) {
        let (key, change) = (request.address, request.fields)
        func edit<Record: TaggedRecord>(_ table: ResourceTable<Record>) {
            table.put(key) { current throws(AWSError) in
                guard var record = current else { throw .missing(key) }
                record.tags = change.apply(to: record.tags)
                if record.tags.count > Record.maximumTags, let error = Self.tags.refusal(.tooMany) { throw error }
                return record
            } completion: {
                respond($0.map { _ in nil })
            }
        }
        if key.kind == LogGroup.kind { edit(groups.table) } else { edit(logs.vended.table) }
    }

    private func listTags(_ request: Request<ResourceKey, Void>) throws(AWSError) -> JSONObject? {
        let key = request.address
        guard let tags = groups.table[key]?.tags ?? logs.vended.table[key]?.tags else { throw .missing(key) }
        return ["tags": Self.tags.json(tags)]
    }
}
