import AWSWire
import Accounting
import EventModel
import Router
import SansIO
import ServiceHosting
import ServiceKit

/// An account's choice whether its undeliverable events are kept.
extension InspectionService {
    var keepingOperations: [DeclaredOperation] {
        [
            operation("GetLetterKeeping", on: .account, fields: []).returning { [self] in keeping(of: $0.address) },
            operation("SetLetterKeeping", .change("enabled"), on: .account, fields: ["enabled"]).run(setKeeping),
        ]
    }

    private func setKeeping(_ request: Call<AccountID>, respond: @escaping Respond) throws(AWSError) {
        var input: ConstraintChecker = ConstraintChecker(request.call.input)
        let isEnabled: Bool? = input.bool("enabled")
        try input.finish()
        guard let isEnabled else { throw .validation("The field enabled must be true or false.") }
        router.keptLetters.setOptOut(!isEnabled, of: request.address) { [self] result in
            switch result {
            case .success: respond(.success(keeping(of: request.address)))
            case .failure(let error): respond(.failure(AWSError(error)))
            }
        }
    }

    private func keeping(of account: AccountID) -> JSONObject {
        let kept: KeptLetters = router.keptLetters
        var output: JSONObject = [
            "enabled": .bool(kept.isEnabled(for: account)), "optedOut": .bool(kept.hasOptedOut(account)),
            "retentionSeconds": .integer(router.context.settings.keptLetters.retention.components.seconds),
            "bytes": .integer(router.ledger[account].keptBytes),
        ]
        output["limitBytes"] = kept.byteLimit.map { .integer($0) }
        if !kept.isEnabled(for: account) {
            output["disabledBy"] = router.isStrict ? "strictCompatibility" : kept.isEnabled ? "account" : "operator"
        }
        return output
    }
}
