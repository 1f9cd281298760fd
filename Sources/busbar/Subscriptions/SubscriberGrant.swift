import AccessReview
import EventModel
import RetainedModel
import SansIO
import StackCalls

/// Gives and takes the permission of accounts or organizations to subscribe to a bus.
struct SubscriberGrant {
    let holders: [GrantHolder]
    let bus: any GrantingBus
    let calls: SubscriptionCalls

    /// One write has all grants and their limits, and every question comes before it. So no grant is ever wider than asked.
    func allow(with request: LimitRequest, yes: Bool) throws {
        let sample: FieldSample =
            (request.hide + request.show).isEmpty ? .noEvents : FieldSample(of: bus.identifier, calls)
        for warning in request.warnings(with: sample) { calls.warn(warning) }
        let edit: GrantEdit = try calls.untilCurrent {
            let edit = try GrantEdit(allowing: holders, with: request, on: bus, in: try bus.readPolicy(calls))
            let doubts: [String] = request.hide.filter { !isHidden($0, before: edit) }.compactMap {
                sample.doubt(about: $0, values: $0.hiddenValues)
            }
            if !doubts.isEmpty {
                try Confirmation.ask(consequences: doubts, question: "Hide it anyway?", yes: yes || calls.isDryRun)
            }
            try Confirmation.review(try edit.change(), yes: yes || calls.isDryRun)
            guard try write(edit) else {
                throw AdvisedFailure(
                    "The policy of \(bus.name) would exceed its size limit, with \(edit.after.text.utf16.count) characters. Nothing was changed.",
                    "Allow an organization with --organization instead of its accounts, or remove other statements."
                )
            }
            return edit
        }
        for holder in holders { try concludeAllowing(holder, edit) }
    }

    /// Stores what it can take away, and then fails if a holder may still subscribe. Unless `ifAllowed` is set, it also fails
    /// if the policy does not know a holder, because a mistyped ID leaves the one that was meant its access.
    func disallow(ifAllowed: Bool) throws {
        let edit: GrantEdit = try calls.untilCurrent {
            let policy: EditedPolicy = try bus.readPolicy(calls)
            for excludes in [true, false] {
                let edit = try GrantEdit(disallowing: holders, excludes: excludes, on: bus, in: policy)
                if try write(edit) { return edit }
            }
            throw AdvisedFailure("The policy of \(bus.name) exceeds its size limit. Edit it with \(bus.policyCall).")
        }
        do { try Confirmation.review(try edit.change(), yes: false) } catch let refusal as Confirmation.Refused {
            throw AdvisedFailure(lines: try refusal.reasons.map { "Not withdrawn: \($0)." } + remedies(edit))
        }
        let unknown: [GrantHolder] = try ifAllowed ? [] : holders.filter { try !edit.knows($0) }
        guard unknown.isEmpty else { throw failure(about: unknown, edit) }
        for holder in holders { concludeDisallowing(holder, edit) }
    }

    private func failure(about unknown: [GrantHolder], _ edit: GrantEdit) -> AdvisedFailure {
        let names: String = unknown.map(\.description).joined(separator: ", ")
        let removed: [String] = calls.isDryRun ? [] : edit.changed.map(\.description)
        let outcome: String =
            removed.isEmpty ? "Nothing was changed." : "Withdrawn: \(removed.joined(separator: ", "))."
        let allowed: [String] = edit.list(.init(allowing: unknown[0].kind)).members(in: edit.after)
        let near: String? = Suggestion.closest(to: unknown[0].id, among: allowed)
        return AdvisedFailure(
            "The policy of \(bus.name) does not let \(names) subscribe. \(outcome)",
            near.map { "Did you mean \($0)? If not, add --if-allowed." }
                ?? "Check the ID with `\(bus.policyCommand)`, or add --if-allowed."
        )
    }

    private func isHidden(_ field: FieldPath, before edit: GrantEdit) -> Bool {
        holders.allSatisfy { holder in
            let hidden: [String] = edit.limits(of: holder, in: edit.before).filter { $0.form == .hide }.flatMap(\.names)
            return field.hiddenValues.allSatisfy(hidden.has)
        }
    }

    /// Returns false if the policy would be too large.
    private func write(_ edit: GrantEdit) throws(CallFailure) -> Bool {
        guard !edit.changed.isEmpty else { return true }
        do { try bus.write(edit.after, calls) } catch {
            guard error.code == "PolicyLengthExceededException" else { throw error }
            return false
        }
        return true
    }

    private func concludeAllowing(_ holder: GrantHolder, _ edit: GrantEdit) throws {
        let remedy: String = "This command leaves it as it is; edit it with \(bus.policyCall) or in the console."
        let own = GrantLimits(kind: holder.kind, bus: bus.identifier)
        for (statement, limit) in own.foreignLimits(of: holder.id, in: edit.after) {
            calls.warn("\(statement.statementName) may limit \(holder.id) to \(limit.summary). \(remedy)")
        }
        if let deny = try edit.admission(of: holder, in: edit.after).denying().first {
            throw AdvisedFailure("\(holder.subject) is in the policy, but \(deny.statementName) stops it.", remedy)
        }
        let scope: String =
            edit.limits(of: holder, in: edit.after).summary.map { ". It gets \($0). It subscribes with:" } ?? ", with:"
        let receiver: String = bus is RetainedBusARN ? "" : " --pattern JSON --queue QUEUE"
        var lines: [String] = [
            "\(holder.subject) \(edit.changed.contains(holder) ? "can now" : "can already") subscribe\(scope)",
            "  busbar subscription create NAME --bus \(bus.identifier)\(receiver)",
        ]
        let excluded: [String] = edit.list(.exclusions).members(in: edit.after)
        if holder.kind == .organization, !excluded.isEmpty {
            lines.append("These accounts stay excluded until you allow them: \(excluded.joined(separator: ", ")).")
        }
        let isAccount: Bool = holder.kind == .account
        if !GrantLimits(kind: isAccount ? .organization : .account, bus: bus.identifier).members(in: edit.after).isEmpty
        {
            lines.append("The limits of \(isAccount ? "its organization" : "its single accounts"), if any, hold too.")
        }
        calls.conclude(lines: lines, result: ["bus": .string(bus.identifier)])
    }

    private func concludeDisallowing(_ holder: GrantHolder, _ edit: GrantEdit) {
        guard edit.changed.contains(holder) else {
            return calls.conclude("The policy does not let \(holder) subscribe. Nothing was changed.")
        }
        var lines: [String] = [
            edit.list(.exclusions).members(in: edit.after).contains(holder.id)
                ? "\(holder.subject) is excluded, whichever organization or statement admits it."
                : "\(holder.subject) is removed from the policy."
        ]
        if let kept = edit.limits(of: holder, in: edit.after).summary {
            lines[0] += " If it is allowed again, it still gets \(kept)."
        }
        if holder.kind == .organization, !edit.list(.accounts).members(in: edit.after).isEmpty {
            lines.append("The accounts that are allowed by their IDs stay so.")
        }
        lines.append("\(bus.afterWithdrawal): see `busbar subscription subscribers \(bus.name)`.")
        calls.conclude(lines: lines, result: [:])
    }

    private func remedies(_ edit: GrantEdit) throws -> [String] {
        var lines: [String] = []
        for holder in holders {
            let names: [String] = try edit.admission(of: holder, in: edit.after).admitting().map(\.statementName)
            guard !names.isEmpty else { continue }
            let cause: String = holder.kind == .account ? ", and the policy is too large for an exclusion" : ""
            lines.append("\(holder.subject) may be admitted by \(names.joined(separator: " and "))\(cause).")
        }
        let removed: String = edit.changed.isEmpty || calls.isDryRun ? "" : "What `allow` had granted is removed. "
        return lines + [
            "\(removed)See `\(bus.policyCommand)`, and edit the policy with \(bus.policyCall) or in the console."
        ]
    }
}
