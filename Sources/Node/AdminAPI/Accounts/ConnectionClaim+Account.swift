import Accounting
import EventModel
import Transport

extension ConnectionClaim: AccountClaim {
    package var accountNumber: UInt64 { usage.account.number }
}
