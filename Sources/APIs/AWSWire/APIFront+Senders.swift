import Accounting
import EventModel
import SansIO

/// Tells accounts apart before the bodies of their requests have come.
///
/// A signature covers the body, so at that time only the access key in the header names the account. Anybody can write that. It
/// counts fully on a connection whose last valid signature was of the same account, and elsewhere only within the address.
extension APIFront: HTTPSenderDirectory {
    /// The sender of a request with these header fields.
    public func sender(of fields: [HTTPField], claim: AnyObject?) -> HTTPSender {
        guard let id = ClaimedKey.id(in: fields),
            let account = key(id)?.caller.account ?? sessions?.account(claimedBy: id)
        else { return .unknown }
        let isKnown = (claim as? ConnectionClaim)?.usage.account == account
        return isKnown ? .known(account: account.number) : .claimed(account: account.number)
    }

    /// The token in `Bearer TOKEN`; nil for other credentials.
    package static func bearer(_ value: String) -> Substring? {
        let scheme = "bearer "
        return value.prefix(scheme.count).lowercased() == scheme ? value.dropFirst(scheme.count) : nil
    }
}
