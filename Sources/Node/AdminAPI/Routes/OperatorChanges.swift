import AWSWire
import EventModel
import NodeSupport
import SansIO

/// Records what operators change through the admin address, and by a reload.
package struct OperatorChanges {
    package let trail: AuditTrail
    package let clock: any ClockPort

    package init(trail: AuditTrail, clock: any ClockPort) {
        (self.trail, self.clock) = (trail, clock)
    }

    /// The most lines of a reload that a record has.
    static let maximumLines = 100
    private static let maximumFieldBytes: Int = 4_096

    /// The record that the rule of a route wants; nil for none. Reading events is recorded only for a known user.
    func makeRecord<Input, Output>(of request: HTTPRequest, _ input: Input?, _ rule: AdminRoute<Input, Output>.Audit)
        -> AuditRecord?
    {
        let effect = rule.effect(input)
        guard effect == .change || effect == .readsEvents && request.header(AdminGate.userHeader) != nil else {
            return nil
        }
        var record = makeRecord(of: request)
        if effect == .readsEvents { (record.isReadOnly, record.category) = (true, .data) }
        guard var shown = input else { return record }
        rule.hide(&shown)
        record.parameters = shown.parameters
        for field in record.parameters?.members ?? [] where field.value.bytes.count > Self.maximumFieldBytes {
            let start = (field.value.string ?? field.value.text).utf8.prefix(Self.maximumFieldBytes)
            record.parameters?[field.key] = .string(String(decoding: start, as: UTF8.self) + "...")
        }
        return record
    }

    func keep(_ record: AuditRecord, thenSend response: HTTPResponse, to reply: any HTTPReply) {
        var record = record
        if response.status >= 400 {
            record.error = (String(response.status), (try? JSONObject(response: response))?["error"]?.string ?? "")
        }
        trail.keep(record) { reply.send(response) }
    }

    /// Records a request that was refused for its credentials, role or origin.
    func record(_ refusal: AdminRefusal, of request: HTTPRequest) {
        var record = makeRecord(of: request)
        record.adminUser = refusal.user
        if refusal.user == nil { record.actor = .unknown(accessKeyID: nil) }
        record.error = (String(refusal.status), refusal.text)
        trail.keepAdminRefusal(record)
    }

    func makeRecord(of request: HTTPRequest) -> AuditRecord {
        let name = "\(request.method) \(request.path)"
        var record = AuditRecord(time: clock.wall, source: AuditRecord.nodeSource, name: name)
        record.adminUser = request.header(AdminGate.userHeader)
        record.address = request.connection.remoteAddress
        record.userAgent = request.header("user-agent") ?? ""
        return record
    }
}
