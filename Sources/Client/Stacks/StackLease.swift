import EventModel
import StackCalls
import StackResources

/// The right to change one stack. As a caller, it renews itself between calls, and makes none once it may have expired.
final class StackLease: AWSCaller {
    /// Why nothing more can be done: another command has the stack, or a write may or may not have happened.
    private(set) var loss: CallFailure?

    private let site: ResourceSite
    private let name: String
    private let holder: String
    private let token: String
    private let duration: Duration
    private var version: Int
    /// When the last successful write was sent. The node starts the lease later than that.
    private var renewedAt: Duration?

    init(of name: String, version: Int, holder: String, token: String, duration: Duration, at site: ResourceSite) {
        self.name = name
        self.version = version
        self.holder = holder
        self.token = token
        self.duration = duration
        self.site = site
    }

    func call(_ service: StackService, _ operation: String, _ input: JSONObject) throws(CallFailure) -> JSONObject {
        do throws(CallFailure) {
            try renewIfDue()
        } catch {
            // A type must not take this for a response about its resource.
            throw CallFailure(.refused, code: error.code, "The lease of the stack was not renewed: \(error.message)")
        }
        guard age < duration else {
            throw CallFailure(.refused, "Renewing the lease of the stack takes longer than the lease lasts.")
        }
        return try site.caller.call(service, operation, input)
    }

    func renewIfDue() throws(CallFailure) {
        if loss != nil || age >= duration / 3 { try put([:], releasing: false) }
    }

    /// `reserve` is the number of bytes by which the body must still be able to grow.
    func write(_ record: StackRecord, reserve: Int = 0, releasing: Bool = false) throws(CallFailure) {
        let body: String = record.body
        guard body.utf8.count + reserve <= StackRecord.maximumBodyBytes else {
            throw CallFailure(.refused, "The record would exceed \(StackRecord.maximumBodyBytes) bytes.")
        }
        try put(["Summary": .string(record.summary), "Body": .string(body)], releasing: releasing)
    }

    func release() throws(CallFailure) { try put([:], releasing: true) }

    func deleteRecord() throws(CallFailure) { _ = try send("DeleteStack", [:]) }

    private var age: Duration { renewedAt.map { site.clock.elapsed - $0 } ?? duration }

    private func put(_ fields: JSONObject, releasing: Bool) throws(CallFailure) {
        var input: JSONObject = fields
        input["Holder"] = .string(holder)
        input["LeaseSeconds"] = .integer(releasing ? 0 : duration.components.seconds)
        guard let written = try send("PutStack", input)?["Version"]?.integer else {
            let failure: CallFailure = CallFailure(.uncertain, "PutStack returns no version.")
            loss = failure
            throw failure
        }
        version = written
        if releasing { renewedAt = nil }
    }

    /// The node recognizes a write that is repeated after a lost response.
    private func send(_ operation: String, _ fields: JSONObject) throws(CallFailure) -> JSONObject? {
        if let loss { throw loss }
        var input: JSONObject = fields
        input["Name"] = .string(name)
        input["ExpectedVersion"] = .integer(version)
        input["LeaseToken"] = .string(token)
        var isInDoubt: Bool = false
        do throws(CallFailure) {
            return try site.persisting { () throws(CallFailure) -> JSONObject? in
                let sentAt: Duration = site.clock.elapsed
                do throws(CallFailure) {
                    let output: JSONObject? = try site.caller.callIfPresent(.stacks, operation, input)
                    renewedAt = sentAt
                    return output
                } catch {
                    isInDoubt = isInDoubt || error.kind == .uncertain
                    throw error
                }
            }
        } catch {
            if isInDoubt || error.kind == .conflict { loss = error }
            throw error
        }
    }
}
