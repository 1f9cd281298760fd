import Encryption
import KeyManagement
import RuleCatalog
import SansIO

extension RetainedBusARN {
    /// No archive has a colon in its name, so a log gets a data key of its own.
    package static let keyedPrefix: String = "retained:"

    /// What a tenant's key is bound to: the log, and the retry queues of the subscribers in the owner's account.
    package var keyed: KeyedResource {
        KeyedResource(.archive, region: region, account: account, name: Self.keyedPrefix + id)
    }
}

extension TargetRevision {
    /// The bus of a subscriber in the owner's account. The subscribers of other accounts have their own copies.
    var ownRetainedBus: RetainedBusARN? { subscribedBus.flatMap { $0.account == bus.account ? $0 : nil } }
}
