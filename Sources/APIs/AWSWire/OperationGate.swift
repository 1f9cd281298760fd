import Accounting
import EventModel
import SansIO

/// Admits the calls of one operation, whichever way they come. Each account with open calls has a ``CallLine``.
final class OperationGate {
    let name: String
    let allowance: CallAllowance
    let throttling: AWSErrorKind
    let run: APIOperation
    let clock: any ClockPort
    /// Why a call that has waited is refused before it meets the policies.
    let refusal: (APICall) -> AWSError?
    private let memory: MemoryLedger
    private var lines: [AccountID: CallLine] = [:]

    fileprivate init(_ called: NamedOperation, _ allowance: CallAllowance, of model: ServiceModel, front: APIFront) {
        name = called.name
        run = called.operation.run
        self.allowance = allowance
        throttling = model.throttling
        clock = front.clock
        refusal = { [weak front, kind = model.throttling, denied = model.accessDenied] call in
            if let text = call.revocation { return AWSError(denied, text) }
            let account: AccountID = call.caller.account
            guard let front, front.isPaused(account) else { return nil }
            return front.refusal(ofPaused: account, kind, denied: denied)
        }
        memory = front.ledger.memory
    }

    /// A call counts for its caller, so that nobody can fill the line of a resource's owner.
    fileprivate func admit(_ call: APICall, respond: @escaping Respond) {
        let account: AccountID = call.caller.account
        let line: CallLine = lines[account] ?? CallLine(at: self, memory: memory[account])
        lines[account] = line
        line.add(call, respond: respond)
    }

    func removeLine(of account: AccountID) { lines[account] = nil }
}

extension APIFront {
    /// The model with its operations behind their gates. A model gets them only once.
    package func gated(_ model: ServiceModel) -> ServiceModel {
        guard !model.isGated else { return model }
        var result: ServiceModel = model
        result.isGated = true
        for (name, operation) in model.operations {
            if case .elsewhere = operation.limits { continue }
            precondition(
                operation.readBody == nil && operation.runUnsigned == nil,
                "\(name) has a way past its gate, so it must declare what limits it"
            )
            guard case .gated(let allowance) = operation.limits else { continue }
            let called: NamedOperation = NamedOperation(name: name, operation: operation)
            let gate: OperationGate = OperationGate(called, allowance, of: model, front: self)
            result.operations[name]?.run = gate.admit
        }
        return result
    }
}
