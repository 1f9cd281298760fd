import EventModel
import StackCalls

extension ResourceSchema {
    /// Replaces the nulls of recorded properties, which stand for secrets, with the values that the resource has.
    ///
    /// With `omitsHidden`, a secret that the service does not return is left out, for services that then keep it.
    package func restoringSecrets(in wanted: JSONObject, from live: JSONObject, omitsHidden: Bool = false)
        throws(CallFailure) -> JSONObject
    {
        var result: JSONObject = JSONObject()
        for member in wanted.members {
            if case .pattern? = self[member.key]?.shape, !member.value.isNull {
                result[member.key] = member.value
                continue
            }
            let restoration: SecretRestoration = SecretRestoration(property: member.key, omitsHidden: omitsHidden)
            result[member.key] = try restoration.value(member.value, from: live[member.key])
        }
        return result
    }
}

private struct SecretRestoration {
    let property: String
    let omitsHidden: Bool

    /// The fields that identify the elements of lists: of targets, of tags and parameters, and of statements.
    private static let identifiers: [String] = ["Id", "Key", "Sid"]

    func value(_ wanted: JSONValue, from live: JSONValue?) throws(CallFailure) -> JSONValue {
        switch wanted {
        case .null:
            guard let live else {
                throw CallFailure(
                    .refused,
                    "\(property) had a secret value, which is not recorded. Deploy the stack again."
                )
            }
            return live
        case .array(let elements):
            var result: [JSONValue] = []
            for (index, element) in elements.enumerated() {
                result.append(try value(element, from: counterpart(of: element, at: index, in: live?.array ?? [])))
            }
            return .array(result)
        case .object(let object):
            var result: JSONObject = JSONObject()
            for member in object.members {
                let present: JSONValue? = live?.object?[member.key]
                if omitsHidden, member.value.isNull, live != nil, present == nil { continue }
                result.members.append(JSONObject.Member(key: member.key, value: try value(member.value, from: present)))
            }
            return .object(result)
        case .bool, .number, .string:
            return wanted
        }
    }

    private func counterpart(of element: JSONValue, at index: Int, in live: [JSONValue]) -> JSONValue? {
        guard let field = Self.identifiers.first(where: { element.object?[$0]?.string != nil }) else {
            return live.indices.contains(index) ? live[index] : nil
        }
        return live.first { $0.object?[field] == element.object?[field] }
    }
}
