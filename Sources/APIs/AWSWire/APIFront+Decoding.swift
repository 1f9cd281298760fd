import Accounting
import SansIO

extension APIFront {
    /// Decodes the body of a call whose caller is proven, and so after its signature, which covers the bytes as sent.
    ///
    /// `run` gets nil or the reason for a refusal, in a turn of the account. If the client leaves first, the call ends here.
    package func decodeBody(
        of exchange: Exchange,
        _ service: ServedService,
        _ usage: AccountUsage,
        then run: @escaping (AWSError?) -> Void
    ) {
        // Large uploads of code have a parser of their own, which runs before the call. A zip gains nothing from gzip.
        let limit: Int = exchange.request.isCodeUpload ? UploadInput.ordinaryBytes : .max
        let isTaken: Bool = bodyTurns.run(
            for: .proven(usage.account),
            exchange.reply,
            onCancel: usage.endCall,
            work: { [bodies] end in bodies.decode(exchange.request, limit: limit, payer: usage, then: end) },
            then: { [self] (result: Result<BodyDecoder.Body, BodyDecoder.Fault>) in
                let excess: QuotaExcess? = countGrowth(of: exchange.request, result, usage)
                switch result {
                case .failure(let fault): run(AWSError(fault, service))
                case .success(let body):
                    // The call reserves memory for its values, and its own body must not make that impossible.
                    body.memory = nil
                    if let excess { return run(AWSError(service.model.throttling, excess.description)) }
                    exchange.request.replaceBody(withDecoded: body.bytes)
                    run(nil)
                    exchange.bodyMemory = ledger.memory[usage.account].charge(body.bytes.count, for: .requests)
                }
            }
        )
        if !isTaken { run(AWSError(service.model.throttling, BodyTurns.excessText)) }
    }

    /// The call has counted with its compressed size. The rate of bytes must also see what that became.
    private func countGrowth(
        of request: HTTPRequest,
        _ result: Result<BodyDecoder.Body, BodyDecoder.Fault>,
        _ usage: AccountUsage
    ) -> QuotaExcess? {
        let size: Int =
            switch result {
            case .success(let body): body.bytes.count
            case .failure(.tooLarge(let limit)): limit
            case .failure: 0
            }
        guard size > request.body.count else { return nil }
        // All at once, because a call that is larger than the rate's burst needs the whole burst.
        usage.giveBack(received: request.body.count)
        return usage.delay(receiving: size, now: clock.now)?.excess
    }
}

extension AWSError {
    package init(_ fault: BodyDecoder.Fault, _ service: ServedService) {
        let kind: AWSErrorKind =
            switch fault {
            case .unsupported: AWSErrorKind("UnsupportedMediaTypeException", status: 415)
            case .invalid: .serialization
            case .tooLarge: .requestTooLarge
            case .shortOfMemory: service.model.throttling
            }
        self.init(kind, fault.message)
    }

    /// This error, or its cause if it is about a body whose encoding is unknown or damaged.
    func explained(byEncodingOf request: HTTPRequest, _ service: ServedService) -> AWSError {
        guard kind == .serialization, let fault: BodyDecoder.Fault = request.encodingFault else { return self }
        return AWSError(fault, service)
    }

    /// Adds to the refusal of a request without credentials that its body was not read. Only the body names a call without a
    /// signature, and nothing is decoded for a caller who is not proven.
    func notingEncoding(of request: HTTPRequest) -> AWSError {
        guard request.hasGzipBody || request.encodingFault != nil, ClaimedKey.id(of: request) == nil else {
            return self
        }
        return AWSError(kind, "\(message) A call without a signature cannot have a Content-Encoding.")
    }
}
