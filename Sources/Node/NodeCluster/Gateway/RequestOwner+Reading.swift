import AWSWire
import EventModel
import Gateway
import SansIO
import Webhooks

extension RequestOwner {
    /// Nil for a request that names no account. `accountOfKey` knows the keys of this cell.
    package init?(of request: HTTPRequest, accountOfKey: (String) -> AccountID?) {
        if SourcePath.covers(request.target) {
            guard let path: SourcePath = SourcePath(request.target) else { return nil }
            self = .account(path.account)
        } else if request.header("x-amz-target") == nil, let account: AccountID = UnsignedCall.account(of: request) {
            self = .account(account)
        } else {
            guard let id: String = ClaimedKey.id(of: request) else { return nil }
            self = RequestOwner(keyID: id, account: accountOfKey(id))
        }
    }

    /// `account` is set for a key of this cell.
    init(keyID: String, account: AccountID?) {
        self = (account ?? AccessKeyID.account(of: keyID)).map(RequestOwner.account) ?? .legacyKey(keyID)
    }
}
