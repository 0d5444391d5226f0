using Fabric.Messages;

namespace Fabric.WhatIf;

/// <summary>Predicts which recorded connections a change would break (docs/guides/what-if.md). <c>WhatIfAgentFeature</c> evaluates it.</summary>
public static class WhatIfFeature
{
    public static IContribution[] ForCommandLine() => [new WhatIfCommands()];
}
