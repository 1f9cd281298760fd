import AWSWire
import Authorization
import EventModel
import KeyManagement
import RetainedBuses
import Router
import SansIO
import ServiceKit

/// The operations on buses (spec: retained-buses §3). Each change is complete when it is answered.
struct BusOperations {
    /// What a request sets. A block that it gives replaces the former one.
    private struct Settings {
        let description: String?
        /// Empty for the account's key.
        private(set) var key: String?
        private var hasStorage: Bool = false
        private var retentionDays: Int?

        init(_ input: inout ConstraintChecker) {
            description = input.description()
            input.object("EncryptionConfiguration") {
                key = $0.string("KmsKeyIdentifier", length: 0...2_048, pattern: .kmsKey) ?? ""
            }
            input.object("StorageConfiguration") {
                hasStorage = true
                retentionDays = $0.integer("RetentionPeriodInDays", range: 1...365)
            }
        }

        func apply(to record: inout RetainedBusRecord) {
            if let description { record.description = description }
            if hasStorage { record.retentionDays = retentionDays }
        }
    }

    private static let shapes: [WireMember] =
        RetainedScope.times + [
            WireMember("StorageConfiguration", .structure([WireMember("RetentionWindowStartTime", .time)])),
            WireMember("EventBuses", .list(.structure(RetainedScope.times))),
        ]

    let scope: RetainedScope

    var all: [DeclaredOperation] {
        let audit: AuditRule = .change(
            "Name EventBusArn Description EncryptionConfiguration StorageConfiguration Tags{}"
        )
        let own: Resolver<RetainedBusARN> = scope.ownBus("EventBusArn")
        return [
            AWSOperation("CreateEventBus", on: scope.new(RetainedScope.busType), audit: audit, output: Self.shapes) {
                _ = $0.clientToken()
                return (settings: Settings(&$0), tags: RetainedScope.tags.read(&$0))
            }
            .tagging(as: "events:TagResource") { $0.fields.tags }.run(create),
            AWSOperation("UpdateEventBus", on: own, audit: audit, output: Self.shapes) { Settings(&$0) }.run(update),
            AWSOperation("DeleteEventBus", on: own, audit: .change("EventBusArn")).run { request, respond in
                scope.buses.delete(request.address) { respond($0.map { _ in [:] }.mapError(AWSError.init(fault:))) }
            },
            AWSOperation("DescribeEventBus", on: scope.anyBus, audit: .read, output: Self.shapes).returning {
                request throws(AWSError) in description(of: try scope.existing(request.address))
            },
            AWSOperation("ListEventBuses", on: .account, audit: .read, output: Self.shapes) { input throws(AWSError) in
                let owner: String? = input.string("EventBusAccountId", length: 12...12, pattern: .accountID)
                return (prefix: input.namePrefix(), owner: owner, page: try Page(&input, RetainedScope.pages))
            }
            .returning(list),
        ]
    }

    private func create(
        _ request: Request<NewResource, (settings: Settings, tags: TagList)>,
        _ respond: @escaping Respond
    ) {
        let call: APICall = request.call
        let token: ClientToken? = ClientToken(of: call, digest: scope.digest)
        var record: RetainedBusRecord = scope.buses.newBus(
            named: request.address.name,
            of: call.caller.account,
            region: call.region
        )
        request.fields.settings.apply(to: &record)
        record.tags = request.fields.tags.tags
        record.clientToken = token?.text
        record.requestDigest = token?.requestDigest
        scope.buses.create(record, key: request.fields.settings.key.map { ($0, call.keyUser) }) { result in
            respond(
                Result { () throws(AWSError) -> JSONObject? in
                    switch result {
                    case .success(let made): return description(of: made)
                    case .failure(.exists(let other))
                    where try token?.hasMade(token: other.clientToken, requestDigest: other.requestDigest) == true:
                        return description(of: other)
                    case .failure(let fault): throw AWSError(fault: fault)
                    }
                }
            )
        }
    }

    private func update(_ request: Request<RetainedBusARN, Settings>, _ respond: @escaping Respond) {
        let settings: Settings = request.fields
        scope.buses.update(
            request.address,
            key: settings.key.map { ($0, request.call.keyUser) },
            { settings.apply(to: &$0) },
            completion: { respond($0.map(description).mapError(AWSError.init(fault:))) }
        )
    }

    private func list(_ request: Request<AccountID, (prefix: String?, owner: String?, page: Page)>) -> JSONObject? {
        let (account, region): (AccountID, String) = (request.address, request.call.region)
        let isOwn: Bool = request.fields.owner.map { AccountID($0) == account } ?? true
        let names: [String] = isOwn ? scope.buses.table.names(of: account, region: region) : []
        return request.fields.page.output("EventBuses", names, prefix: request.fields.prefix) { name in
            guard let record = scope.buses.record(named: name, of: account, region: region) else { return nil }
            var output: JSONObject = Self.summary(of: record)
            output.put("EventBusAccountId", account.description)
            return output
        }
    }

    private static func summary(of record: RetainedBusRecord) -> JSONObject {
        [
            "EventBusArn": .string(record.arn.description), "Name": .string(record.arn.name),
            "Description": .string(record.description), "State": "ACTIVE", "CreationTime": record.created.jsonSeconds,
            "LastModifiedTime": record.modified.jsonSeconds,
        ]
    }

    private func description(of record: RetainedBusRecord) -> JSONObject? {
        var output: JSONObject = Self.summary(of: record)
        var storage: JSONObject = [
            "RetentionPeriodInDays": .integer(record.retentionDays ?? RetainedBusRecord.defaultRetentionDays),
            "RetentionWindowStartTime": (scope.buses.log(of: record.arn)?.windowStart ?? record.created).jsonSeconds,
        ]
        // Not a field of AWS: subscribers hold the log beyond the default period.
        if record.retentionDays == nil { storage["IsDefault"] = true }
        output["StorageConfiguration"] = .object(storage)
        output["EncryptionConfiguration"] = scope.buses.keyARN(of: record.arn).map {
            .object(["KmsKeyIdentifier": .string($0)])
        }
        return output
    }
}
