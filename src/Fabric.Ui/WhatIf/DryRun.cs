using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.Ui.Journals;
using Fabric.WhatIf;

namespace Fabric.Ui.WhatIf;

/// <summary>Finds the connections that a change would break if it were applied.</summary>
internal interface IDryRun
{
    /// <exception cref="CommandException">No agent is available, or the change is invalid.</exception>
    Task<WhatIfResult> PredictAsync(ProposedChange change, DateTimeOffset since, CancellationToken cancellationToken);
}

/// <summary>Requests the dry run from the agent, as <c>fabric what-if</c> does.</summary>
internal sealed class DryRun(JournalSource journals) : IDryRun
{
    public async Task<WhatIfResult> PredictAsync(ProposedChange change, DateTimeOffset since, CancellationToken cancellationToken)
    {
        if (journals.AdminSocket is not { } socket)
        {
            throw new CommandException(ExitCode.Unreachable, "The files are valid. A dry run needs agents, but this web UI only reads journal "
                + "files: open it on a node, or run fabric what-if there.");
        }
        using var agent = new AgentClient(socket);
        return await new WhatIfClient(agent).PredictAsync(change, since, cancellationToken);
    }
}
