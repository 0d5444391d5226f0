using System.Collections.Frozen;
using Fabric.Messages;

namespace Fabric.Simulation;

/// <summary>The cluster of agents, as far as the nodes' agents go by it: who hears whom over the machines' network, a few seconds late.</summary>
internal sealed class AgentContacts(SimulationRun run, SimulatedCluster cluster)
{
    private static readonly TimeSpan LookEvery = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan MissedAfter = TimeSpan.FromSeconds(4);

    private readonly Dictionary<(SimulatedNode, string), TimeSpan> _heardAt = [];

    /// <summary>Tells all agents from now to the end of the run.</summary>
    public void Begin() => _ = run.Loop.Run(async () =>
    {
        while (true)
        {
            foreach (var machine in cluster.Machines)
                Tell(machine);
            await Task.Delay(LookEvery, run.Loop.Time);
        }
    });

    private void Tell(SimulatedMachine machine)
    {
        var (agent, now) = (machine.Agent, run.Loop.Now);
        string[] others = [.. cluster.Machines.Where(m => m != machine).Select(m => m.Spec.Name)];
        foreach (var other in others.Where(o => cluster.Network.FindAgent(new NodeName(o), machine) is not null))
            _heardAt[(agent, other)] = now;
        var heard = others.Where(o => _heardAt.TryGetValue((agent, o), out var at) && now - at < MissedAfter).Append(machine.Spec.Name).ToFrozenSet();
        agent.IsAlone = heard.Count == 1;
        agent.Heard.Update(!agent.IsAlone, heard);
        agent.Placement.SetCandidates([.. heard.Order(StringComparer.Ordinal)]);
    }
}
