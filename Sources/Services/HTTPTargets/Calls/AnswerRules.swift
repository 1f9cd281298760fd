import Delivery
import Router
import SansIO

/// What the result of a call means for the delivery (spec: patterns §5.3, §5.4, §5.7, control §11.5).
///
/// | result | code | retried |
/// |---|---|---|
/// | 2xx | | delivered |
/// | 429 | `THROTTLING` | yes |
/// | 401, 407 | `NO_PERMISSIONS` | yes |
/// | 409 | `RESOURCE_MODIFICATION_COLLISION` | yes |
/// | 5xx | `SDK_CLIENT_ERROR` | yes |
/// | every other status, redirects included | `ERROR_FROM_TARGET` | if in ``TargetCall/retryStatuses`` |
/// | 408, no answer in time | `TIMEOUT` | yes |
/// | an unknown host name, no connection, a TLS failure, a connection that breaks | `CONNECTION_FAILURE` | yes |
/// | an address that is not allowed | `INVALID_PARAMETER` | no |
///
/// With `strictCompatibility`, 408 is like every other status, and an unknown host name is an `INVALID_PARAMETER`.
enum AnswerRules {
    /// Characters of the target's own error that a failure's message has.
    static let errorCharacters = 512
    /// Bytes of an answer that are read for them.
    private static let errorBytes = 4_096

    static func outcome(
        of result: Result<HTTPResponse, HTTPClientFailure>,
        to call: TargetCall,
        isStrict: Bool,
        now: @autoclosure () -> Timestamp
    ) -> DeliveryOutcome {
        switch result {
        case .success(let response):
            call.judge(response) ?? outcome(of: response, to: call, isStrict: isStrict, now: now())
        case .failure(let failure): outcome(of: failure, to: call, isStrict: isStrict, now: now())
        }
    }

    static func outcome(
        of response: HTTPResponse,
        to call: TargetCall,
        isStrict: Bool,
        now: @autoclosure () -> Timestamp
    ) -> DeliveryOutcome {
        guard !(200..<300).contains(response.status) else { return .delivered }
        let said = words(of: response.body, call.allSecrets)
        let kind = kind(of: response.status, isStrict: isStrict)
        var text = "\(call.request.authority) responded with status \(response.status)"
        if (300..<400).contains(response.status) { text += ", and redirects are not followed" }
        var failure = DeliveryFailure(
            code: kind.code,
            message: said.isEmpty ? text + "." : "\(text): \(said)",
            isRetryable: kind.isRetried || call.retryStatuses.contains(response.status)
        )
        switch RetryAfter.read(response, now: now()) {
        case .never?: failure.isRetryable = false
        case .wait(let delay)? where failure.isRetryable: failure.retryAfter = delay
        case .wait?, nil: break
        }
        failure.mayBeOfEvent = failure.retryAfter == nil && kind.code != "NO_PERMISSIONS"
        return .failed(failure)
    }

    private static func kind(of status: Int, isStrict: Bool) -> (code: String, isRetried: Bool) {
        switch status {
        case 401, 407: ("NO_PERMISSIONS", true)
        case 408 where !isStrict: ("TIMEOUT", true)
        case 409: ("RESOURCE_MODIFICATION_COLLISION", true)
        case 429: ("THROTTLING", true)
        case 500...: ("SDK_CLIENT_ERROR", true)
        default: ("ERROR_FROM_TARGET", false)
        }
    }

    private static func outcome(
        of failure: HTTPClientFailure,
        to call: TargetCall,
        isStrict: Bool,
        now: Timestamp
    ) -> DeliveryOutcome {
        // A body that found no memory, or did not come in time, may do so next time. So a call that needs it is repeated.
        let lacksBody: Bool = failure.kind != .broken && (call.waiter != nil || call.isConfigured)
        // The target has decided; the rest of its answer does not matter.
        if let status = failure.status, !lacksBody, call.deliveries == 1 || !(200..<300).contains(status) {
            return outcome(of: HTTPResponse(status: status), to: call, isStrict: isStrict, now: now)
        }
        let host = call.request.host
        switch failure.kind {
        case .nameNotFound:
            // The name of a container is gone while it is deployed again.
            let code: String = isStrict ? "INVALID_PARAMETER" : "CONNECTION_FAILURE"
            let text: String = "The host name \(host) has no address."
            return .failed(DeliveryFailure(code: code, message: text, isRetryable: !isStrict))
        case .addressNotAllowed:
            if let limit: String = call.limitText {
                return .failed(.permanent("INVALID_PARAMETER", "\(call.request.authority) \(limit)."))
            }
            // Without the address, because accounts are not told what names of the private network lead to.
            let text =
                call.request.scheme == .http
                ? "\(host) can be reached over https only."
                : "\(host) is at an address that targets may not have."
            return .failed(.permanent("INVALID_PARAMETER", text))
        case .overloaded, .closed:
            let text = call.allSecrets.hide(in: failure.message)
            return .failed(DeliveryFailure(code: "THROTTLING", message: text, isRetryable: true, isOwn: true))
        case .timedOut, .refused, .unreachable, .handshake, .reset, .broken:
            let code = failure.kind == .timedOut ? "TIMEOUT" : "CONNECTION_FAILURE"
            var text: String = call.allSecrets.hide(in: failure.message)
            if failure.kind == .timedOut, failure.mayHaveArrived {
                text += " (timeout: \(call.timeout.components.seconds) s)"
            }
            var result: DeliveryFailure = DeliveryFailure(code: code, message: text, isRetryable: true)
            result.mayBeOfEvent = failure.mayHaveArrived
            return .failed(result)
        }
    }

    /// The beginning of an answer in one line, without secrets and control characters.
    static func words(of body: [UInt8], _ secrets: SecretTexts) -> String {
        var text = String.UnicodeScalarView()
        var needsSpace = false
        for scalar in String(decoding: secrets.hide(in: body, limit: errorBytes), as: UTF8.self).unicodeScalars {
            guard scalar.value > 0x20, !(0x7F...0x9F).contains(scalar.value), scalar.value & 0xFFFE != 0xFFFE else {
                needsSpace = !text.isEmpty
                continue
            }
            if needsSpace { text.append(" ") }
            needsSpace = false
            text.append(scalar)
            if text.count >= errorCharacters { break }
        }
        return String(text)
    }

}
