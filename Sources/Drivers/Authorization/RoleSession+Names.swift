import EventModel

extension RoleSession {
    /// The assumed-role ARN of a session of a role.
    package static func arn(of role: String, name: String) -> String {
        guard var arn = ARN(role) else { return role }
        arn.service = "sts"
        arn.resource = "assumed-role/\(arn.resource.split(separator: "/").last ?? "")/\(name)"
        return arn.description
    }

    /// Names a session and who assumed it, for explanations.
    package static func label(role: String, name: String, assumedBy: String) -> String {
        "\(role) as \(name) (assumed by \(assumedBy))"
    }

    /// The role and the session name in a label, neither of which has spaces; nil for any other text.
    package static func parse(label: String) -> (role: String, name: String)? {
        let words = label.split(separator: " ", maxSplits: 3)
        return words.count == 4 && words[1] == "as" ? (String(words[0]), String(words[2])) : nil
    }
}
