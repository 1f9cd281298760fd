import AccessPolicy
import Assembly
import Authorization
import EventModel
import Functions
import MemoryPorts
import SansIO
import Testing

@testable import Router
@testable import Simulation

/// Deliveries that wait for a busy worker in another cell do not begin under a former state of either cell.
@Suite struct WaitingInvocationTests {
    enum Change: CaseIterable { case none, senderGuardrail, ownerGuardrail, senderSuspension }

    private final class NoOrganizations: AccountPlaces {
        func place(of account: AccountID) -> AccountPlace { .outside }
    }

    private let scene = PeerScene()
    private let a = PeerScene.a
    private let b = PeerScene.b
    private var function: FunctionAddress { FunctionAddress(region: "us-east-1", account: b, name: "f") }

    private func deny(_ principal: String, for account: AccountID, on cell: Int) {
        let text = #"{"Statement":{"Effect":"Deny",\#(principal)"Action":"lambda:InvokeFunction","Resource":"*"}}"#
        let guardrail = Guardrail(name: "g", attachments: [.account(account)], document: text)
        scene.cell(cell).router.decider.enforce(GuardrailSet([guardrail]), places: NoOrganizations())
    }

    @Test(arguments: Change.allCases) func onlyTheRunningOneOutlastsAChange(change: Change) throws {
        scene.addCell([a])
        scene.addCell([b])
        let functions = scene.cell(1).parts.functions
        var permission = FunctionPermission(sid: "s", action: "lambda:*", principal: "events.amazonaws.com")
        permission.sourceAccount = "\(a)"
        functions.addPermission(permission, to: FunctionReference(function), revision: nil) { _ in }
        scene.putRule("out", on: scene.bus(a), of: 0, to: function.arn)
        var runs: [String] = []
        var finished = 0
        func ask() {
            let request = WorkerRequest(function, worker: "w", timeout: .seconds(900), wait: .seconds(900))
            _ = functions.workers.next(request) { if let invocation = $0 { runs.append(invocation.requestID) } }
        }
        func work(seconds: Int) {
            for _ in 0..<seconds {
                if finished < runs.count {
                    #expect(functions.workers.report(.succeeded([]), of: runs[finished], by: "w", function: function))
                    finished += 1
                    ask()
                }
                scene.run(.seconds(1))
            }
        }
        ask()
        for number in 1...4 { scene.put("\(number)", by: a, on: 0) }
        scene.run(.seconds(5))
        try #require(runs.count == 1 && functions.workers.summary(of: function).waiting == 3)

        switch change {
        case .none: break
        case .senderGuardrail: deny("", for: a, on: 0)
        case .ownerGuardrail: deny(#""Principal":"*","#, for: b, on: 1)
        case .senderSuspension: scene.cell(0).router.suspend(a, reason: "unpaid") { _ in }
        }
        // The owner's cell learns of the sender's changes with the next poll.
        if change != .ownerGuardrail { scene.run(.seconds(2)) }
        work(seconds: 120)
        #expect(runs.count == (change == .none ? 4 : 1))
        #expect(scene.book(a, on: 0).delivered == runs.count)
        #expect(scene.book(a, on: 0).waiting == (change == .senderSuspension ? 3 : 0))

        guard change == .senderSuspension else { return }
        scene.cell(0).router.resume(a) { _ in }
        work(seconds: 120)
        #expect(runs.count == 4 && Set(runs).count == 4 && scene.book(a, on: 0).delivered == 4)
    }
}
