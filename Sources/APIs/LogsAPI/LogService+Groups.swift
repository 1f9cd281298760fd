import AWSWire
import Authorization
import EventModel
import KeyManagement
import Logs
import SansIO
import ServiceKit

/// Groups and streams (spec: logs §1).
extension LogService {
    private struct NewGroup {
        let tags: TagList
        let groupClass: String?
        let keyIdentifier: String?
        let unsupported: String?
    }

    private typealias GroupQuery = (page: Page, prefix: String?, part: String?, groupClass: String?, names: [String]?)
    private typealias StreamQuery = (page: Page, prefix: String?, isByTime: Bool, isDescending: Bool)

    static let classes: [String] = ["STANDARD", "INFREQUENT_ACCESS", "ESSENTIALS", "DELIVERY"]
    static let linkedAccounts: [IgnoredField] = ["includeLinkedAccounts", "accountIdentifiers"].map {
        IgnoredField($0, "only the caller's own log groups are listed")
    }
    private static let retentions: [Int] = [
        1, 3, 5, 7, 14, 30, 60, 90, 120, 150, 180, 365, 400, 545, 731, 1_096, 1_827, 2_192, 2_557, 2_922, 3_288, 3_653,
    ]

    var groupOperations: [DeclaredOperation] {
        let group = resolver()
        return [
            AWSOperation(
                "CreateLogGroup",
                on: group,
                audit: .change("logGroupName logGroupClass kmsKeyId tags"),
                decode: Self.newGroup
            )
            .tagging(as: "logs:TagResource") { $0.fields.tags }.run(createGroup),
            AWSOperation("DeleteLogGroup", on: group, audit: .change("logGroupName"), decode: Self.onlyIfEmpty)
                .run { [groups] in groups.delete($0.address.group, onlyIfEmpty: $0.fields, completion: Self.done($1)) },
            AWSOperation("DescribeLogGroups", on: .account, audit: .read, decode: Self.groupQuery)
                .ignoring(Self.linkedAccounts)
                .returning(describeGroups),
            AWSOperation("PutRetentionPolicy", on: group, audit: .change("logGroupName retentionInDays")) {
                $0.integer("retentionInDays", required: true) ?? 0
            }.run { [groups] request, respond throws(AWSError) in
                guard Self.retentions.contains(request.fields) else {
                    throw .invalid("Invalid retention value. Valid values are: \(Self.retentions)")
                }
                groups.setRetention(of: request.address.group, to: request.fields, completion: Self.done(respond))
            },
            AWSOperation("DeleteRetentionPolicy", on: group, audit: .change("logGroupName"))
                .run { [groups] in groups.setRetention(of: $0.address.group, to: nil, completion: Self.done($1)) },
        ]
    }

    var streamOperations: [DeclaredOperation] {
        let (stream, audit) = (resolver(hasStream: true), AuditRule.change("logGroupName logStreamName"))
        return [
            AWSOperation("CreateLogStream", on: stream, audit: audit)
                .run { [groups] in groups.createStream($0.address, completion: Self.done($1)) },
            AWSOperation("DeleteLogStream", on: stream, audit: audit, decode: Self.onlyIfEmpty)
                .run { [groups] in groups.deleteStream($0.address, onlyIfEmpty: $0.fields, completion: Self.done($1)) },
            AWSOperation(
                "DescribeLogStreams",
                on: resolver(takesIdentifier: true),
                audit: .read,
                decode: Self.streamQuery
            )
            .returning(describeStreams),
        ]
    }

    private static func onlyIfEmpty(_ input: inout ConstraintChecker) -> Bool { input.bool("onlyIfEmpty") == true }

    private static func newGroup(_ input: inout ConstraintChecker) -> NewGroup {
        let groupClass = input.string("logGroupClass", oneOf: classes)
        var unsupported = groupClass == "DELIVERY" ? "the logGroupClass DELIVERY." : nil
        if input.bool("deletionProtectionEnabled") == true {
            unsupported = "deletionProtectionEnabled. Deny logs:DeleteLogGroup in a policy."
        }
        let key: String? = input.string("kmsKeyId", length: 0...256).flatMap { $0.isEmpty ? nil : $0 }
        return NewGroup(tags: tags.read(&input), groupClass: groupClass, keyIdentifier: key, unsupported: unsupported)
    }

    private func createGroup(_ request: Request<StreamAddress, NewGroup>, respond: @escaping Respond) throws(AWSError) {
        let given: NewGroup = request.fields
        if let unsupported = given.unsupported { throw .invalid("Busbar does not support \(unsupported)") }
        var group: LogGroup = groups.newGroup()
        group.tags = given.tags.tags
        group.groupClass = given.groupClass ?? group.groupClass
        group.keyIdentifier = given.keyIdentifier
        groups.create(group, at: request.address.group, by: request.call.keyUser, completion: Self.done(respond))
    }

    private static func groupQuery(_ input: inout ConstraintChecker) throws(AWSError) -> GroupQuery {
        (
            try Page(&input, pages), input.string("logGroupNamePrefix", length: 1...512, pattern: .logGroup),
            input.string("logGroupNamePattern", length: 0...512, pattern: .logGroup),
            input.string("logGroupClass", oneOf: classes),
            input.strings("logGroupIdentifiers", length: 1...50, element: 1...2_048)
        )
    }

    private func describeGroups(_ request: Request<AccountID, GroupQuery>) throws(AWSError) -> JSONObject? {
        let (call, query) = (request.call, request.fields)
        guard query.prefix == nil || query.part == nil else {
            throw .invalid("logGroupNamePrefix and logGroupNamePattern are mutually exclusive.")
        }
        var names = groups.table.names(of: request.address, region: call.region)
        if let given = query.names {
            names = Set(try given.map { text throws(AWSError) in try Self.group(text, call).name }).sorted()
        }
        let part: SearchTerm = SearchTerm((query.part ?? "").utf8)
        return query.page.output("logGroups", names, prefix: query.prefix) { name in
            guard part.occurs(in: Array(name.utf8)[...]), case let key = call.key(LogGroup.kind, name),
                let group = groups.table[key],
                query.groupClass ?? group.groupClass == group.groupClass
            else { return nil }
            var output: JSONObject = [
                "logGroupName": .string(name), "arn": .string("\(key.logsARN):*"), "logGroupArn": .string(key.logsARN),
                "creationTime": .integer(group.created.milliseconds), "metricFilterCount": 0,
                "storedBytes": .integer(groups.storedBytes(of: key)), "logGroupClass": .string(group.groupClass),
                "deletionProtectionEnabled": .bool(false),
            ]
            output["retentionInDays"] = group.retentionDays.map { .integer($0) }
            output["kmsKeyId"] = group.keyIdentifier.map(JSONValue.string)
            return output
        }
    }

    private static func streamQuery(_ input: inout ConstraintChecker) throws(AWSError) -> StreamQuery {
        (
            try Page(&input, pages), input.string("logStreamNamePrefix", length: 1...512, pattern: .logStream),
            input.string("orderBy", oneOf: ["LogStreamName", "LastEventTime"]) == "LastEventTime",
            input.bool("descending") == true
        )
    }

    /// A token is the time and the name of the last stream. The time is 0 in the order of names.
    private static func place(inToken text: String) throws(AWSError) -> StreamPlace {
        let parts: [String] = text.utf8.split(separator: UInt8(ascii: ":"), maxSplits: 1).map { String(Substring($0)) }
        guard parts.count == 2, let time = Int64(parts[0]) else { throw .foreignToken }
        return StreamPlace(time: time, name: parts[1])
    }

    private func describeStreams(_ request: Request<StreamAddress, StreamQuery>) throws(AWSError) -> JSONObject? {
        let (group, query) = (request.address.group, request.fields)
        guard query.prefix == nil || !query.isByTime else {
            throw .invalid("Cannot order by LastEventTime with a logStreamNamePrefix.")
        }
        let after: StreamPlace? = try query.page.after.map(Self.place(inToken:))
        let places = try translating { () throws(LogFault) in
            try groups.streams(of: group, prefix: query.prefix ?? "", byTime: query.isByTime, work: request.call.work)
        }
        let precedes = { (left: StreamPlace, right: StreamPlace) in query.isDescending ? right < left : left < right }
        let rest = places.filter { place in after.map { precedes($0, place) } ?? true }.sorted(by: precedes)
        let items = rest.prefix(query.page.limit).compactMap { place -> JSONValue? in
            let address = StreamAddress(group, place.name)
            guard let stream = try? groups.stream(address) else { return nil }
            var output: JSONObject = [
                "logStreamName": .string(place.name), "arn": .string(address.arn),
                "creationTime": .integer(stream.created.milliseconds), "storedBytes": 0,
            ]
            if let span = stream.span {
                output["firstEventTimestamp"] = .integer(span.first.milliseconds)
                output["lastEventTimestamp"] = .integer(span.last.milliseconds)
                output["lastIngestionTime"] = .integer(span.ingested.milliseconds)
            }
            return .object(output)
        }
        let last = rest.count > query.page.limit ? rest[query.page.limit - 1] : nil
        return query.page.output("logStreams", items, continuingAfter: last.map { "\($0.time):\($0.name)" })
    }
}
