using Fabric.CommandLine.Commands;

namespace Fabric.WhatIf;

/// <summary><c>fabric what-if</c> and <c>fabric policy test</c>.</summary>
internal sealed class WhatIfCommands : ICommandSource, IKubectlCommand
{
    public void AddTo(CommandTree tree)
    {
        // Teams (namespace-scoped users) may run these commands with the listed options.
        var whatIf = tree.AllowTeams(new WhatIfCommand(tree.Common).Create(), "--input", "--since", "--fail-on");
        tree.Add(CommandGroup.Connections, tree.ListFirst(whatIf, rank: 30), WhatIfCommand.Examples);
        var test = tree.AllowTeams(new PolicyTestCommand(tree.Common).Create(), "--filename", "--delete");
        var policy = tree.Root.Subcommands.Single(command => command.Name == "policy");
        policy.Subcommands.Insert(0, test);
        tree.SetExamples(test, PolicyTestCommand.Examples);
        tree.SetExamples(policy, PolicyTestCommand.Examples[..1]);
    }

    public async Task<(string[] Arguments, byte[] Input)?> ReadLocalFilesAsync(string[] arguments) => arguments switch
    {
        [WhatIfCommand.Name, ..] => await WhatIfCommand.TakeFilesAsync(arguments),
        ["policy", "test", ..] => await PolicyTestCommand.TakeFilesAsync(arguments),
        _ => null,
    };
}
