import EventModel

extension JSONObject {
    /// A schedule expression in a stored record.
    ///
    /// Release 0.1.0 reads the names in `cron` only in upper case, and may take over a cell or an account. So they are stored in
    /// upper case, and a different spelling goes into a second field, which that release skips.
    package subscript(expression key: String) -> String? {
        get { (self[key + "AsGiven"] ?? self[key])?.string }
        set {
            let stored = newValue.map { $0.hasPrefix("cron(") ? "cron(" + $0.dropFirst(5).uppercased() : $0 }
            self[key] = stored.map(JSONValue.string)
            self[key + "AsGiven"] = stored == newValue ? nil : newValue.map(JSONValue.string)
        }
    }
}
