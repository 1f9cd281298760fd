import AWSWire
import Authorization
import EventModel
import Router
import SansIO
import ServiceHosting
import ServiceKit
import StackRecords
import StorePorts

/// The operations on the records of stacks. AWS has no such service; `busbar stack` is its client.
package final class StackRecordService: APIService {
    package static var outline: ServiceModel {
        ServiceModel(name: "stacks", protocols: [.json(version: "1.1", targetPrefix: "BusbarStacks")])
    }

    /// Calls that have a body in memory: as stored, decrypted, as text, and escaped.
    private static let parallelCalls: Int = 4
    private static let callBytes: Int = 4 * StackRecord.maximumBodyBytes

    private let router: EventRouter
    private let stacks: StackCatalog

    package init(_ router: EventRouter, stacks: StackCatalog) {
        self.router = router
        self.stacks = stacks
    }

    package var model: ServiceModel {
        let stack: Resolver<ResourceKey> = Resolver(["stack"], field: "Name", length: 1...128, pattern: .name) {
            (name: String, call: APICall) throws(AWSError) -> Resolved<ResourceKey> in
            Resolved(
                stack: ResourceKey(StackRecord.kind, region: call.region, account: call.caller.account, name: name)
            )
        }
        let putAudit: AuditRule = .change("Name ExpectedVersion LeaseSeconds Holder -LeaseToken -Summary -Body")
        let deleteAudit: AuditRule = .change("Name ExpectedVersion -LeaseToken")
        let operations: [DeclaredOperation] = [
            // Read-only policies have `busbar:Get*`, which must not show the variables of functions.
            AWSOperation<ResourceKey, Void>("GetStack", action: "busbar:ReadStack", on: stack, audit: .read)
                .limited(calls: Self.parallelCalls, bytes: Self.callBytes).run(get),
            AWSOperation("PutStack", action: "busbar:PutStack", on: stack, audit: putAudit, decode: Self.write)
                .limited(calls: Self.parallelCalls, bytes: Self.callBytes).run(put),
            AWSOperation("DeleteStack", action: "busbar:DeleteStack", on: stack, audit: deleteAudit, decode: Self.claim)
                .run(delete),
            AWSOperation<AccountID, Void>("ListStacks", action: "busbar:ListStacks", on: .account, audit: .read)
                .returning(list),
        ]
        return Self.outline.serving(operations, decider: router.decider)
    }

    private static func claim(_ input: inout ConstraintChecker) throws(AWSError) -> StackClaim {
        let version: Int? = input.integer("ExpectedVersion", required: true, range: 0...Int.max)
        input.secret("LeaseToken", required: true, length: 1...128)
        return StackClaim(expectedVersion: version ?? 0, token: input.unchecked["LeaseToken"]?.string ?? "")
    }

    private static func write(_ input: inout ConstraintChecker) throws(AWSError) -> StackWrite {
        let claim: StackClaim = try claim(&input)
        let seconds: Int? = input.integer("LeaseSeconds", required: true, range: 0...StackRecord.maximumLeaseSeconds)
        var write: StackWrite = StackWrite(claim, leaseSeconds: seconds ?? 0)
        write.holder = input.string("Holder", length: 1...256) ?? ""
        write.summary = input.string("Summary")
        write.body = input.string("Body")
        return write
    }

    private func get(_ request: Request<ResourceKey, Void>, respond: @escaping Respond) {
        let key: ResourceKey = request.address
        stacks.get(key) { [self] result in
            switch result {
            case .failure(let fault): respond(.failure(Self.error(fault, key)))
            case .success(let contents):
                var output: JSONObject = outline(of: contents.record, named: key.name)
                output["Body"] = .string(String(decoding: contents.body, as: UTF8.self))
                respond(.success(output))
            }
        }
    }

    private func put(_ request: Request<ResourceKey, StackWrite>, respond: @escaping Respond) throws(AWSError) {
        let key: ResourceKey = request.address
        var write: StackWrite = request.fields
        try Self.require(write.summary, "summary", of: key, within: StackRecord.maximumSummaryBytes)
        try Self.require(write.body, "body", of: key, within: StackRecord.maximumBodyBytes)
        if write.holder.isEmpty { write.holder = request.call.caller.arn }
        stacks.put(write, at: key) { result in
            switch result {
            case .failure(let fault): respond(.failure(Self.error(fault, key)))
            case .success(let version): respond(.success(["Version": .integer(version)]))
            }
        }
    }

    private func delete(_ request: Request<ResourceKey, StackClaim>, respond: @escaping Respond) {
        let key: ResourceKey = request.address
        stacks.delete(key, with: request.fields) { result in
            respond(result.map { [:] }.mapError { Self.error($0, key) })
        }
    }

    private func list(_ request: Request<AccountID, Void>) throws(AWSError) -> JSONObject {
        let table: ResourceTable<StackRecord> = stacks.table
        let region: String = request.call.region
        var input: ConstraintChecker = ConstraintChecker(request.call.input)
        let targets: [String]? = input.strings("TargetArns", length: 0...100, element: 1...4_096)
        let page: Page = try Page(&input)
        try input.finish()
        var output: JSONObject = page.output("Stacks", table.names(of: request.address, region: region)) { name in
            table[table.key(name, of: request.address, region: region)].map { outline(of: $0, named: name) }
        }
        // A plan needs this quota, because the operator can change it.
        output["BusPolicyCharacters"] = .integer(router.catalog.state.quotas.busPolicyCharacters)
        // The operator also decides which services targets can be in.
        output["UnavailableTargets"] = targets.map { (arns: [String]) -> JSONValue in
            .array(
                arns.compactMap { (arn: String) -> JSONValue? in
                    router.targets.kinds.whyUnavailable(arn, for: request.address).map {
                        .object(["Arn": .string(arn), "Reason": .string($0)])
                    }
                }
            )
        }
        return output
    }

    private func outline(of record: StackRecord, named name: String) -> JSONObject {
        var output: JSONObject = ["Name": .string(name), "Version": .integer(record.version)]
        output["Summary"] = .string(record.summary)
        output["UpdatedAt"] = record.updatedAt.jsonSeconds
        if let seconds = record.leaseSeconds(at: stacks.now) {
            output["Lease"] = .object(["Holder": .string(record.holder), "RemainingSeconds": .integer(seconds)])
        }
        return output
    }

    private static func require(_ text: String?, _ part: String, of key: ResourceKey, within limit: Int)
        throws(AWSError)
    {
        guard let size = text?.utf8.count, size > limit else { return }
        throw AWSError(
            .limitExceeded,
            "The \(part) of the record of stack \(key.name) has \(size) bytes. The limit is \(limit). Split the stack."
        )
    }

    private static func error(_ fault: StackRecordFault, _ key: ResourceKey) -> AWSError {
        switch fault {
        case .conflict(let version):
            let state: String = version == 0 ? "does not exist" : "has version \(version)"
            let text: String = "The stack \(key.name) has changed since it was read: it \(state)."
            return AWSError(AWSErrorKind("ConflictException"), text)
        case .leaseHeld(let holder, let seconds):
            let text: String = "The stack \(key.name) is being changed by \(holder), whose lease ends in \(seconds) s."
            return AWSError(AWSErrorKind("LeaseHeldException"), text)
        case .resource(.quotaExceeded):
            return AWSError(.limitExceeded, "An account can have \(StackRecord.perRegion) stacks in a region.")
        case .resource(let error): return AWSError(error)
        }
    }
}
