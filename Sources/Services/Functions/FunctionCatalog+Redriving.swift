import EventModel
import Queues
import Router
import StorePorts

extension FunctionCatalog {
    /// Accepts the invocation of a kept letter again, with its qualifier and its trace.
    func handover(of letter: StoredLetter) -> Result<LetterHandover, LetterFault> {
        let missing: String = "the function, version or alias does not exist any more"
        guard let reference = ARN(letter.target).flatMap(FunctionReference.init), catalog.state.contains(reference)
        else { return .failure(LetterFault(text: missing)) }
        let handover: LetterHandover = LetterHandover { finish in
            accept(letter.body, for: reference, traceHeader: letter.content.traceHeader ?? "") { result in
                switch result {
                case .success: finish(.taken)
                case .failure(.throttled(let reason)): finish(.later(reason))
                case .failure(.noSuchFunction): finish(.refused(missing))
                case .failure(.store(let error)): finish(.refused(error.reason))
                case .failure(let fault): finish(.refused("the invocation was not accepted: \(fault)"))
                }
            }
        }
        return .success(handover)
    }
}
