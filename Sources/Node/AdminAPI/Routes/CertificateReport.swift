import EventModel
import SansIO
import TLS

/// The response to `GET /certificates`.
enum CertificateReport {
    /// Lists what the node's listeners present and trust, the first to expire first.
    static func json(_ stores: [CertificateStore]) -> JSONObject {
        var seen: Set<String> = []
        let items = stores.flatMap(\.status.validities).sorted { $0.notAfter < $1.notAfter }
            .filter { seen.insert("\($0.kind) \($0.name)").inserted }
            .map { item -> JSONValue in
                .object([
                    "kind": .string("\(item.kind)"), "name": .string(item.name),
                    "issued": .integer(item.notBefore.milliseconds), "expires": .integer(item.notAfter.milliseconds),
                ])
            }
        return ["certificates": .array(items)]
    }
}
