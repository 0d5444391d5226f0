using Fabric.CommandLine.Commands;

namespace Fabric.Diagnosis;

/// <summary><c>fabric why</c></summary>
internal sealed class DiagnosisCommands : ICommandSource
{
    public void AddTo(CommandTree tree)
    {
        // A team (a namespace-scoped user) may use only the listed options.
        var why = tree.AllowTeams(new WhyCommand(tree.Common).Make(), "--since", "--until", "--port", "--proto", "--new", "--established");
        tree.Add(CommandGroup.Connections, tree.ListFirst(why, rank: 10),
            "fabric why deploy/web svc/db -n shop --since 12h", "fabric why shop/web-0 https://api.example.org --probe", "fabric why deploy/web",
            "fabric why -n shop", "fabric why default/web-0 default/db-0 --port 5432 --since 02:30 --verbose", "fabric why -A --journal incident.tar.gz");
    }
}
