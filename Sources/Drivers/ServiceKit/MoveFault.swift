import StorePorts

/// Why an account cannot move, for an operator.
public struct MoveFault: Error, Equatable, Sendable {
    /// The text.
    public var text: String

    /// Creates a fault.
    public init(_ text: String) { self.text = text }
}

extension MoveFault {
    package init(_ error: StoreError) { self.init(error.reason) }

    /// The fault for a row or piece that is malformed, unknown, or belongs to another account.
    package static func unreadable(_ what: String = "a piece of the account") -> MoveFault {
        MoveFault("the cell cannot read \(what); its release may be an earlier one")
    }

    /// The fault for a row of this cell that could not be loaded.
    package static func undecodable(_ key: String) -> MoveFault {
        MoveFault("the record \(key) cannot be decoded and would be left behind; create that resource again")
    }
}

package typealias MoveCompletion<Value> = (Result<Value, MoveFault>) -> Void
