import AccessPolicy
import Backups
import SansIO
import Simulation

/// What an operator may do next.
package enum TrustAction: String, CaseIterable, Sendable {
    case addCell, addMember, removeMember, joinAgain, revokeAndJoinAgain, changeAddress, addName, retireCell, setGateway
    case addEdge, labelEdge, revokeEdge, enrollEdgeAgain, inviteEdgeForForeignAccount
    case addTenant, grantTenant, addForeignTenant, moveTenant, changeSetting
    case rotateAdminToken, rotateRootKey, rotateNodeAuthority, rotateEdgeAuthority, rotateRootAuthority
    case writeKit, replaceKit, enableBackup, backUpToDirectory
    case restartCell, restoreDirectory, rehearse, recover, recoverUntil, recoverFromDirectory, switchSites, switchBack
    case putGuardrail, removeGuardrail
    case growGroup, joinGroup, shrinkGroup, commandGroup, recoverGroup, changeRetention, holdEvents
}

extension Operator {
    typealias Work = () throws -> Void

    /// The action on a site that the seed picks; nil if no site suits it.
    func prepare(_ action: TrustAction) -> Work? {
        let others: [Site] = cells.filter { $0 !== hub }
        let separate: [Site] = others.filter { site in !furtherCells.contains { $0 === site } }
        switch action {
        case .addCell: return on(separate.count < 2 ? ["west\(nextNumber())"] : []) { [self] in try addCell($0) }
        case .addMember: return on(cells.filter { $0.seats.count < 3 }, addMember(to:))
        case .removeMember: return on(cells.filter { $0.seats.count > 1 }, removeMember)
        case .joinAgain:
            return on(cells.filter { $0 !== hub || $0.seats.count > 1 }) { [self] in
                try joinAgain(in: $0, isRevoked: false)
            }
        case .revokeAndJoinAgain: return on(others) { [self] in try joinAgain(in: $0, isRevoked: true) }
        case .changeAddress: return on(cells, changeAddress)
        case .restartCell: return on(cells, restart)
        case .addName: return on(cells, addName)
        case .retireCell: return on(separate.filter { !RouterNode.cells.contains($0.name) }, retire)
        case .setGateway: return on(separate, setGateway(_:))
        case .addEdge: return edges.count < 2 ? addEdge : nil
        case .labelEdge: return on(edges, label)
        case .revokeEdge: return on(edges, revoke)
        // The registry forgets an edge a year after its last certificate.
        case .enrollEdgeAgain: return on(revokedEdges.filter { now - $0.time < .seconds(300 * 86_400) }, enrollAgain)
        case .inviteEdgeForForeignAccount: return on(tenants(of: installation.present), inviteEdge(forForeign:))
        case .addTenant, .grantTenant:
            return on(cells) { [self] in try add(newTenant(), to: $0, isGrantedFirst: action == .grantTenant) }
        case .addForeignTenant:
            guard let site = generator.pick(cells) else { return nil }
            return on(tenants(of: installation.present.filter { $0 !== site })) { [self] in
                try add(foreign: $0, to: site)
            }
        case .moveTenant: return prepareMove()
        case .changeSetting: return on(cells, changeSetting)
        case .rotateAdminToken: return on(installation.present) { [self] in try rotate(.adminToken, in: $0) }
        case .rotateRootKey: return on(installation.present) { [self] in try rotate(.rootKey, in: $0) }
        case .rotateNodeAuthority: return { [self] in try rotate(.nodeAuthority, in: hub) }
        case .rotateEdgeAuthority: return { [self] in try rotate(.edgeAuthority, in: hub) }
        case .rotateRootAuthority: return { [self] in try rotate(.rootAuthority, in: hub) }
        case .putGuardrail: return on(tenants(of: installation.present), putGuardrail(for:))
        case .removeGuardrail: return on(ledger.guardrails?.guardrails.map(\.name) ?? [], removeGuardrail)
        default: return prepareGroup(action)
        }
    }

    private func prepareGroup(_ action: TrustAction) -> Work? {
        switch action {
        case .growGroup: return on([nextGroupCell].compactMap { $0 }, growGroup)
        case .joinGroup:
            guard gaps.isEmpty, !furtherCells.isEmpty else { return on(gaps, close) }
            return on([nextGroupCell].compactMap { $0 }, growGroupWithLateJoin)
        case .shrinkGroup: return on(furtherCells, shrinkGroup)
        case .commandGroup: return on(installation.group.flatMap(\.hosts), commandGroup)
        case .recoverGroup: return prepareGroupRecovery()
        case .changeRetention: return on(edges, changeRetention)
        case .holdEvents:
            guard let edge = generator.pick(edges) else { return nil }
            return on(cells.filter { $0 !== hub && !ledger[$0.name].tenants.isEmpty }) { [self] in
                try holdEvents(in: $0, for: edge)
            }
        default: return prepareRecovery(action)
        }
    }

    private func prepareRecovery(_ action: TrustAction) -> Work? {
        let sites: [Site] = installation.present
        let equipped: [Site] = sites.filter { !ledger[$0.name].kits.isEmpty }
        let covered: [Site] = equipped.filter { bucket(of: $0) != nil }
        switch action {
        case .writeKit:
            return on(sites.filter { ledger[$0.name].kits.count < 3 }) { [self] in
                try writeKit(of: $0, isReplacing: false)
            }
        case .replaceKit: return on(equipped) { [self] in try writeKit(of: $0, isReplacing: true) }
        case .enableBackup:
            return on(sites.filter { bucket(of: $0) == nil }) { [self] site in
                if ledger[site.name].kits.isEmpty { try writeKit(of: site, isReplacing: false) }
                try enableBackup(of: site)
            }
        case .backUpToDirectory: return on(equipped, backUpToDirectory)
        case .restoreDirectory:
            guard let site = generator.pick(sites.filter { $0.seats.count == 1 && bucket(of: $0) == nil }),
                let backup = directories[site.name]
            else { return nil }
            return { [self] in try restoreInPlace(site, from: backup) }
        case .rehearse: return on(covered, rehearse)
        case .recover: return on(covered) { [self] in try recover($0, from: .bucket) }
        case .recoverUntil:
            guard let site = generator.pick(covered) else { return nil }
            let retained: [Moment] = (moments[site.name] ?? []).filter {
                now - $0.time < Upload.retention - .seconds(86_400)
            }
            return on(retained) { [self] in try recover(site, from: .moment($0)) }
        case .recoverFromDirectory:
            guard let site = generator.pick(equipped), let backup = directories[site.name] else { return nil }
            return { [self] in try recover(site, from: .directory(backup)) }
        case .switchSites: return on(covered.filter { !switched.contains($0.name) }, switchSites)
        case .switchBack: return on(covered.filter { switched.contains($0.name) }, switchSites)
        default: preconditionFailure("\(action) is no action of recovery")
        }
    }

    private func prepareMove() -> Work? {
        let movable: (Site) -> [Tenant] = { [self] site in
            ledger[site.name].tenants.filter { $0.account != RouterNode.account(of: site.name) }
        }
        guard let source = generator.pick(cells.filter { !movable($0).isEmpty }),
            let destination = generator.pick(cells.filter { $0 !== source })
        else { return nil }
        return on(movable(source)) { [self] in try move($0, from: source, to: destination) }
    }

    private func tenants(of sites: [Site]) -> [Tenant] { sites.flatMap { ledger[$0.name].tenants } }

    private func on<Subject>(_ subjects: [Subject], _ work: @escaping (Subject) throws -> Void) -> Work? {
        generator.pick(subjects).map { subject in { try work(subject) } }
    }
}
