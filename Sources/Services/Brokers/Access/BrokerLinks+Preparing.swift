import EventModel
import MQTT
import SansIO
import ServiceKit

extension BrokerLinks {
    /// Applies a change, checks that the account can use the result, and seals its secrets. The caller stores it.
    package func prepare<Record>(
        _ change: BrokerAccess.Change,
        to former: BrokerAccess?,
        at key: ResourceKey,
        in table: ResourceTable<Record>,
        completion: @escaping (Result<BrokerAccess, BrokerAccess.Failure>) -> Void
    ) {
        let access: BrokerAccess
        do throws(BrokerAccess.Failure) {
            access = try BrokerAccess.applying(change, to: former, newID: newID) { secret throws(ResourceError) in
                try table.seal(secret, for: key)
            }
        } catch {
            return completion(.failure(error))
        }
        if access.url != former?.url, let text = refusal(of: access.url, for: key.account) {
            return completion(.failure(.denied("The broker \(text).")))
        }
        guard [change.certificate, change.privateKey, change.authorities].contains(where: { $0?.isEmpty == false })
        else { return completion(.success(access)) }
        var dial = BrokerDial(url: access.url, account: key.account, authorities: access.authorities)
        (dial.certificate, dial.key) = (access.certificate, access.sealedKey.flatMap { table.open($0, for: key) })
        network.checkCertificates(of: dial) { problem in
            completion(problem.map { .failure(.invalid("The PEM text cannot be used: \($0).")) } ?? .success(access))
        }
    }

    /// Every broker accepts 23 letters and digits (MQTT 5 §3.1.3.1).
    private func newID() -> String {
        "busbar" + String(random.next() &+ UInt64(truncatingIfNeeded: clock.now.milliseconds), radix: 16)
    }
}
