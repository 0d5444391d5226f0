namespace Fabric.Messages;

/// <summary>A request to an entity. It may be delivered twice, and carries all timestamps and new ids that the entity needs.</summary>
public interface ICommand;

/// <summary>An entity's answer to a command that it accepted.</summary>
public interface IReply;
