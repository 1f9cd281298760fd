import EventModel
import SansIO

/// What a request says about its account. None of it is verified.
package enum RequestOwner: Equatable, Sendable {
    case account(AccountID)
    /// An access key whose id encodes no account.
    case legacyKey(String)
}

/// How to test whether a cell has the secret behind one request.
package struct KeyTest {
    /// The ``KeyChallenge/text``. It must not let a cell forge the request.
    package let text: String
    /// Whether a proof is right for an account.
    package let accepts: (_ proof: [UInt8], AccountID) -> Bool

    package init(text: String, accepts: @escaping ([UInt8], AccountID) -> Bool) {
        (self.text, self.accepts) = (text, accepts)
    }
}

/// The API of a gateway's own node, which knows the protocols of clients.
package protocol GatewayFront: AnyObject {
    func hosting(of account: AccountID) -> AccountHosting

    /// The account of a key of this cell.
    func account(ofKey id: String) -> AccountID?

    /// Nil if the request's credentials are malformed.
    func keyTest(for request: HTTPRequest) -> KeyTest?

    /// Runs a request in this cell.
    func run(local request: HTTPRequest, _ reply: any HTTPReply)

    /// Responds with an error in the request's protocol.
    func refuse(_ request: HTTPRequest, _ reply: any HTTPReply, because failure: GatewayFailure)

    /// The account whose signature was last verified on a connection.
    func account(of connection: any HTTPConnection) -> AccountID?

    /// Makes a connection count for an account.
    func assign(_ connection: any HTTPConnection, to account: AccountID)
}
