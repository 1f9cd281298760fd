/// Why a web identity token is refused, with the message for the client. No message quotes the token.
package enum WebIdentityFailure: Error, Equatable {
    case invalid(String)
    case expired(String)
    /// The issuer's keys cannot be fetched.
    case unreachable(String)
    case throttled
}
