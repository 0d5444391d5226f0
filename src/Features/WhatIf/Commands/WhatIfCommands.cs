using Fabric.CommandLine.Commands;

namespace Fabric.WhatIf;

/// <summary><c>fabric what-if</c>.</summary>
internal sealed class WhatIfCommands : ICommandSource, IKubectlCommand
{
    public void AddTo(CommandTree tree)
    {
        // Teams (namespace-scoped users) may run it with the listed options.
        var whatIf = tree.AllowTeams(new WhatIfCommand(tree.Common).Create(), "--input", "--since", "--fail-on");
        tree.Add(CommandGroup.Connections, tree.ListFirst(whatIf, rank: 30), WhatIfCommand.Examples);
    }

    public async Task<(string[] Arguments, byte[] Input)?> ReadLocalFilesAsync(string[] arguments) =>
        arguments is [WhatIfCommand.Name, ..] ? await WhatIfCommand.TakeFilesAsync(arguments) : null;
}
