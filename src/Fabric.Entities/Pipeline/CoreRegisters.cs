namespace Fabric.Entities;

/// <summary>The indexes of the core's registers that code outside the agent needs. The agent's <c>RegisterLayout</c> describes them.</summary>
public static class CoreRegisters
{
    public const int OutPort = 1, Zone = 3;
}
