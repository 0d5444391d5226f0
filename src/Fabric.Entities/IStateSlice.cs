using System.Text.Json.Serialization.Metadata;
using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>A feature's part of <see cref="NodeState"/>: an immutable value that is built by applying the same events.</summary>
/// <remarks>A feature registers its initial value.</remarks>
public interface IStateSlice : IContribution
{
    /// <summary>Its property in the state's snapshot, which is a storage format. Null if the feature stores it elsewhere.</summary>
    (string Name, JsonTypeInfo Type)? SnapshotProperty { get; }

    /// <summary>Applies an event of the node's journal without validating it. Returns the same instance for an event of another feature.</summary>
    IStateSlice Apply(IEvent e);
}
