import EventModel

extension JSONObject {
    /// A schedule expression in a stored record.
    ///
    /// The names in `cron` are stored in upper case, and a different spelling goes into a second field.
    package subscript(expression key: String) -> String? {
        get { (self[key + "AsGiven"] ?? self[key])?.string }
        set {
            let stored = newValue.map { $0.hasPrefix("cron(") ? "cron(" + $0.dropFirst(5).uppercased() : $0 }
            self[key] = stored.map(JSONValue.string)
            self[key + "AsGiven"] = stored == newValue ? nil : newValue.map(JSONValue.string)
        }
    }
}
