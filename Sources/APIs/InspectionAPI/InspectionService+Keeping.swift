import AWSWire
import Accounting
import EventModel
import Router
import SansIO
import ServiceHosting
import ServiceKit

/// An account's choice whether its undeliverable events are kept, and for how long.
extension InspectionService {
    var keepingOperations: [DeclaredOperation] {
        [
            operation("GetLetterKeeping", on: .account, fields: []).returning { [self] in keeping(of: $0.address) },
            operation(
                "SetLetterKeeping",
                .change("enabled retentionSeconds"),
                on: .account,
                fields: ["enabled", "retentionSeconds"]
            ).run(setKeeping),
        ]
    }

    private func setKeeping(_ request: Call<AccountID>, respond: @escaping Respond) throws(AWSError) {
        var input: ConstraintChecker = ConstraintChecker(request.call.input)
        let isEnabled: Bool? = input.bool("enabled")
        let seconds: Int? = input.integer("retentionSeconds")
        try input.finish()
        guard isEnabled != nil || seconds != nil else { throw .validation("Give enabled, retentionSeconds or both.") }
        if let seconds, seconds != 0 { try checkRetention(seconds) }
        let (kept, account) = (router.keptLetters, request.address)
        let finish: (Result<Void, ResourceError>) -> Void = { [self] result in
            switch result {
            case .success: respond(.success(keeping(of: account)))
            case .failure(let error): respond(.failure(AWSError(error)))
            }
        }
        let setState: (Result<Void, ResourceError>) -> Void = { result in
            guard case .success = result, let isEnabled else { return finish(result) }
            kept.setOptOut(!isEnabled, of: account, completion: finish)
        }
        guard let seconds else { return setState(.success(())) }
        kept.setRetention(seconds: seconds == 0 ? nil : seconds, of: account, completion: setState)
    }

    private func checkRetention(_ seconds: Int) throws(AWSError) {
        let range: ClosedRange<Int> = KeptLetters.retentionRange
        guard range.contains(seconds) else {
            throw .validation(
                "The retention must be from \(range.lowerBound) to \(range.upperBound) seconds, or 0 for none."
            )
        }
        guard let longest = router.keptLetters.longestRetention, .seconds(seconds) > longest else { return }
        throw .validation(
            "The operator keeps letters for at most \(longest.components.seconds) seconds (keptLetters.retentionDays)."
        )
    }

    private func keeping(of account: AccountID) -> JSONObject {
        let kept: KeptLetters = router.keptLetters
        var output: JSONObject = [
            "enabled": .bool(kept.isEnabled(for: account)), "optedOut": .bool(kept.hasOptedOut(account)),
            "bytes": .integer(router.ledger[account].keptBytes),
        ]
        output["retentionSeconds"] = kept.retention(of: account).map { .integer($0.components.seconds) }
        output["ownRetentionSeconds"] = kept.ownRetention(of: account).map { .integer($0.components.seconds) }
        output["limitBytes"] = kept.byteLimit.map { .integer($0) }
        if !kept.isEnabled(for: account) {
            output["disabledBy"] = router.isStrict ? "strictCompatibility" : kept.isEnabled ? "account" : "operator"
        }
        return output
    }
}
